// Package liveness checks that a cluster keeps serving through partial failures. It runs whole nodes in
// simulated time, freezes a pattern of broken links and slow or full nodes, and requires progress wherever
// the guarantee of docs/reference/reliability.md applies. The model that says where it applies shares no code with
// the nodes.
//
// After 10 seconds, or 20 if more than one node is affected, every call that the guarantee covers must succeed at
// its first attempt. Readiness and alarms must match the pattern, records must be delivered, and none may be lost
// or stored twice. The part simulation-links covers all 64 patterns of one-way links among three nodes, for
// firewalls and for lost packets, and 64 random patterns among five nodes, some of them slow or full.
package liveness
