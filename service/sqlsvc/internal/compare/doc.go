// Package compare holds tests that compare streaming SQL with PostgreSQL and Apache Flink.
//
// The comparison with PostgreSQL needs the build tag integration. The comparison with Flink needs
// the tag real, Linux, and a run of test/real/flink/install.sh.
package compare
