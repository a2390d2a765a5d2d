// Command peers measures Runnel beside other systems, in one run on one machine: three-node
// JetStream and Kafka that sync every batch, kinesalite through the AWS protocol, and Benthos for
// delivery to files. In each round, all systems take turns with the same payloads and callers;
// what was acknowledged is read back and compared.
// The replay loads time that read, from a cold page cache. The queue loads time receiving and
// acknowledging, with every acknowledgement confirmed.
//
// It has a module of its own, so that the product depends on none of them. install.sh
// fetches their servers, `make bench-peers` runs all of it. Ratios are what counts:
// rates follow the machine.
//
// comparisons.go lists the loads and the systems. Add a load to tabled and to the contenders that run it.
// Add a system, or other settings of one, as a row of contenders. A new system implements the interfaces
// of system.go with bench/internal/harness.
package main
