// Command onenode benchmarks one node, or a cluster on one machine. It starts fresh runnel processes
// with quotas off for each scenario and loads them through package client. Results are published in
// docs/reference/benchmarks.md. It needs Linux. A missed target is reported on the terminal and is not an error.
//
// # Method
//
// Records are 1 KiB of random bytes with distinct keys, and byte rates include the keys. A put counts
// when it is acknowledged, which is after fsync. Except in scaling, records are read back, and a
// difference in their count, size or checksum ends the run.
//
//   - Peak resident memory is VmHWM of the largest node.
//   - CPU time is the user and system time of the nodes, without the load generator.
//   - Cold cache means that the nodes were restarted and their files were dropped from the
//     page cache with posix_fadvise.
//
// # Scenarios
//
//   - batch: 16 callers put batches of 500 into 8 shards, without a warm-up.
//   - single256, single1: 256 callers, or one, put single records.
//   - large: 64 callers put records of 64 KiB.
//   - replay: one reader per shard replays 700 MiB from 8, 1,000 and 10,000 shards, in
//     alternating rounds. Then one cold shard of the 1,000 is read alone, and 500 puts/s
//     of 10 records are timed with and without a replay of the 1,000 shards.
//   - tiered: the same replay from 8 and 1,000 shards whose records are only in a SeaweedFS
//     server on this machine, alternating with a plain download of their objects.
//     -store-delay puts the server at a distance, for both.
//   - scaling: CPU time by number of shards and nodes. The speed of a shared machine
//     drifts, so each size runs next to a cluster of the first size. Both are warmed up
//     with 200 MB per node and take turns of 75,000 records, up to 250,000 per group,
//     with no readers. Heartbeats during the other cluster's turns are not counted. The
//     start order affects the result, so each round uses both orders.
//
// To add a scenario, write a function that uses bench/internal/harness and reports its figures, and
// list it in scenarios. Another load of puts is only a row there.
package main
