// Package nodetest tests mirrors between clusters of whole nodes, in simulated time. The tests share one
// package because linking a node is slow.
package nodetest
