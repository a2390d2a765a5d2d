// Package top shows what a cluster does now: its nodes, its streams, the shards that are
// used most, who leads them, what is refused and which readers are behind.
//
// It reads the metrics of every node twice and tells the difference: Look reads, Between
// compares, View.Lines draws, and Live repeats that on a terminal.
package top
