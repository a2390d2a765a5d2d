package kv

import (
	"context"

	"github.com/runnel-io/runnel/internal/host/memory"
)

// beginWait is memory.BeginWait for a call to a group's leader. It keeps the calls for a hung node from
// using up the memory of the others.
func (s *Store) beginWait(ctx context.Context, group uint32) (*memory.Wait, error) {
	leader := s.cluster.KnownLeader(group)
	if leader == s.cluster.NodeID() {
		return nil, nil
	}
	return memory.BeginWait(ctx, group, leader)
}
