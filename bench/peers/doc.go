// Command peers measures Runnel beside others, in one run on one machine: three-node
// JetStream and Kafka that sync every batch, and the emulators kinesis-local and
// kinesalite through the AWS protocol. Systems take turns, each round all of them, with
// the same payloads and callers; what was acknowledged is read back and compared.
// The replay loads time that read, from a cold page cache. The queue loads time receiving and
// acknowledging, with every acknowledgement confirmed.
//
// It has a module of its own, so that the product depends on none of them. install.sh
// fetches their servers, `make bench-peers` runs all of it. Ratios are what counts:
// rates follow the machine.
package main
