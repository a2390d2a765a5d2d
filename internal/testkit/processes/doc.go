// Package processes runs real runnel processes for tests: single commands, nodes and clusters.
//
//	nodes := processes.StartCluster(t, processes.Runnel(t), 3, "--delivery-to", dir)
//	nodes.CLI().MustRun(t, "stream", "create", "orders")
//	nodes[0].Kill()
//	nodes[0].Start()
//
// A process sees none of the user's configuration or credentials, and is killed when its test ends.
// A failed test logs the last output of each process that it has not killed. Functions that can fail
// the test must be called from its goroutine.
package processes
