// Command onenode benchmarks one node, or a cluster on one machine. It starts fresh
// runnel processes with quotas off for each scenario and loads them through package
// client. Results are published in docs/benchmarks.md. It reads /proc, so it needs
// Linux. A missed target is reported on the terminal and is not an error.
//
// # Method
//
// Records are 1 KiB of random bytes with distinct keys. A put counts when it is
// acknowledged, which is after fsync. Only scaling has a warm-up. Records are read back,
// and a difference in their count, size or checksum ends the run.
//
//   - Bytes written is write_bytes in /proc/PID/io, read after 5 s without writes so
//     that compactions are included. Data that is then only in the log and in memory is
//     counted as written once more.
//   - Peak resident memory is VmHWM. Memory per phase is VmRSS, sampled every 200 ms.
//   - CPU time is the user and system time of the nodes, without the load generator.
//   - Cold cache means that the node was restarted and its files were dropped from the
//     page cache with posix_fadvise.
//   - Startup time runs from exec to the "ready" line.
//
// # Scenarios
//
//   - batch: 16 callers put batches of 500 into 8 shards.
//   - read: one subscription per shard replays the data of batch with a cold cache.
//   - tail: batch at half its rate, with a subscriber on each shard. Latency runs from
//     the return of the put to the return of Next, and is 0 if the subscriber was first.
//   - fanout: 100 subscribers of one shard receive 1 MiB/s of single puts for 40 s; then
//     1,000 subscribers receive a tenth of that. The baseline for CPU time is a loop
//     that writes the same messages to as many sockets.
//   - single256, single1: 256 callers, or one, put single records.
//   - large: 64 callers put records of 64 KiB.
//   - shards1000: batches and single puts into 1,000 shards, with and without
//     subscribers; then replay by 1,000 readers and by 256 pollers.
//   - streams1000: startup with 1,000 streams, after a clean stop and after kill -9.
//   - cold: the first read of 24 nearly empty shards, next to 20 GB in 64 other shards.
//   - replay: one reader per shard replays 700 MiB from 8, 1,000 and 10,000 shards, in
//     alternating rounds. Then one cold shard of the 1,000 is read alone, and 500 puts/s
//     of 10 records are timed with and without a replay of the 1,000 shards.
//   - tiered: the same replay from 8 and 1,000 shards whose records are only in a SeaweedFS
//     server on this machine, alternating with a plain download of their objects.
//   - start: startup with 100 GB. The records are zeros and finished tables are made
//     sparse, so 10 GB of disk suffice; the number of tables is that of real data.
//   - delivery: put-to-object latency, and the cost of 1,000 idle delivery streams.
//   - idle: CPU and memory with 1,000 shards and no load.
//   - scaling: CPU time by number of shards and nodes. The speed of a shared machine
//     drifts, so each size runs next to a cluster of the first size. Both are warmed up
//     with 200 MB per node and take turns of 75,000 records, up to 250,000 per group,
//     with no readers. Heartbeats during the other cluster's turns are not counted. The
//     start order affects the result, so each round uses both orders.
//   - sizes: CPU time for records of 100 B to 1 MiB.
//   - consumers: CPU time for 1 to 1,000 subscribers of one shard, at 102 records/s.
//   - saturation: leader elections during ten minutes of load from 256 callers.
//   - cost: CPU time per GB for single puts, batches and large records.
//   - floor: a baseline without Runnel that sends, writes, syncs and rewrites three
//     copies of the data.
package main
