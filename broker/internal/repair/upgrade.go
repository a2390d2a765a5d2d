package repair

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/broker/metadata"
)

// olderNodes returns the active nodes whose release has no repair.
func (s *Service) olderNodes() (ids []string) {
	for _, n := range s.cluster.Topology().Nodes {
		if n.State == metadata.NodeActive && n.Supports < metadata.VersionRepair {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// allRecognizeDamage reports whether a damaged value may go into a snapshot. Older releases would store it
// as intact.
func (s *Service) allRecognizeDamage() bool {
	return !slices.ContainsFunc(s.olderNodes(), func(id string) bool { return id != s.cluster.NodeID() })
}

// yieldToOlderNodes hands over the groups in which a repair has failed during an upgrade. An older node
// cannot send its copy, but as the leader it serves the readers itself.
func (s *Service) yieldToOlderNodes(ctx context.Context) {
	older := s.olderNodes()
	if len(older) == 0 || slices.Contains(older, s.cluster.NodeID()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	entries := s.ledger.All()
	for _, r := range s.cluster.Replicas() {
		failed := slices.ContainsFunc(entries, func(e ledger.Entry) bool { return e.Result != "" && e.Concerns(r.ID) })
		for _, node := range voters(r.Raft.Members()) {
			if leads, _ := r.Raft.Leadership(); leads && failed && slices.Contains(older, node) {
				_ = r.Raft.Transfer(ctx, node) // the next round tries again
			}
		}
	}
}
