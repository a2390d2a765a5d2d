// Package spark tests what the built program delivers against real readers: Apache Spark with
// Iceberg, Parquet and ORC, Hadoop's compression codecs, and snappy-java. The tests have the build
// tag real and need install.sh and `make build`; `make test-all` runs all three. RUNNEL_BINARY
// selects a program other than bin/runnel.
//
// The Python tests in this directory cover PySpark with buckets and streams; test/real/pytest.sh runs them.
package spark
