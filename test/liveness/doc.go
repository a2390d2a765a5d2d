// Package liveness checks that a cluster keeps serving through partial failures. It runs whole nodes in
// simulated time, freezes a pattern of broken links and slow or full nodes, and requires progress wherever
// the guarantee of docs/reference/reliability.md applies. The model that says where it applies shares no code with
// the nodes.
package liveness
