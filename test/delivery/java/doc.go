// Package java tries delivery against programs that nobody here wrote, and that need a JVM: a
// broker of Apache Kafka, a server of OpenSearch, and the reader of Apache ORC. Its tests have the
// build tag faults and are never skipped; `make delivery-java` fetches the programs and runs them.
package java
