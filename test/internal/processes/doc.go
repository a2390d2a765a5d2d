// Package processes runs a cluster of real runnel processes on loopback ports, for tests that kill
// nodes or measure them. It needs Linux and the build tag faults.
package processes
