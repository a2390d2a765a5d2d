// Package simulation tests queues on three nodes in simulated time, under faults. It has only tests;
// `make simulation` runs them so that a seed repeats its run.
package simulation
