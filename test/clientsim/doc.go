// Package clientsim runs the real producer, consumer, follower and queue worker over gRPC against three
// whole nodes in simulated time, under faults that follow from a seed. It checks what the clients promise
// while the faults last, and that they finish their work afterwards. docs/internals/testing.md lists the checks.
package clientsim
