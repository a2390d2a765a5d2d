package kv

import "github.com/runnel-io/runnel/cluster"

// Locate returns the store's cluster and, if the store is in use, the Raft group of a partition.
func (s *Store) Locate(p Partition) (c *cluster.Cluster, group uint32, ok bool) {
	if groups := s.cluster.Groups(kindID); len(groups) > 0 {
		group, ok = groupOf(p, groups), true
	}
	return s.cluster, group, ok
}
