// Package growth adds nodes to a cluster of real processes and removes them again. Its test checks that no
// client notices when shards move; run it with "make growth". Its benchmarks measure what added nodes
// gain, and what idle nodes, groups and shards cost. All need Linux and the build tag faults.
package growth
