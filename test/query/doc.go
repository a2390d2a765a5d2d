// Package query tests and measures queries on a node that runs as a process. It needs the faults tag and DuckDB.
package query
