// Command peers measures Runnel beside other systems, in one run on one machine: three nodes of Kafka and
// of JetStream, kinesalite through the AWS protocol, and Benthos for delivery to files. Kafka and JetStream run
// at their defaults, where they acknowledge a write before it is on disk, and also with an fsync for every
// write. Runnel always syncs.
//
// In each round, the systems take turns with the same payloads, keys and callers. Each is first warmed up until
// its rate stops rising and its JIT compilers, if any, are quiet. What was acknowledged is read back and compared.
//
//   - The replay loads time that read, from a cold page cache.
//   - The fan-out loads time the delivery of new records to 20 subscribers, and check each subscriber's records.
//     Their latency is measured at the same rate for all systems; see halfLoad.
//   - The queue loads time receiving and acknowledging, with every acknowledgement confirmed.
//   - The PutRecords loads run on a cluster with --auth strict, after each node has rejected a wrong secret key.
//   - The loads waiting-json and buffered-json give all systems as many partitions and records in flight.
//   - The usual loads put at a fixed rate into a wide stream with quotas, and poll every shard. Compare their
//     CPU time and disk bytes, which include what the servers use when idle. Kafka's consumer has no interval.
//   - The load delayed-json compares a cluster whose network and syncs are delayed with one whose delays are zero.
//
// With -baseline, another Runnel binary takes its turns as further systems:
//
//	bin/peers/peers -baseline old/runnel -only usual-200 -systems "Runnel, 3 nodes, quotas;Baseline, 3 nodes, quotas"
//
// The other systems of a comparison stay up while one is measured. The output says how much CPU time they used.
//
// To see where Runnel spends its CPU time:
//
//	bin/peers/peers -only batch-json -systems "Runnel, 3 nodes" -rounds 1 -profiles bin/profiles
//	go tool pprof -top bin/profiles/batch-json/runnel-3-nodes/node*.pprof
//
// The command has its own module, so that the product depends on none of the peers. install.sh fetches their
// servers, and `make bench-peers` runs everything. Compare ratios, because rates depend on the machine.
//
// comparisons.go lists the loads and the systems. Add a load to suites and to the contenders that run it.
// Add a system, or other settings of one, as a row of contenders. A new system implements the interfaces
// of system.go with bench/internal/harness.
package main
