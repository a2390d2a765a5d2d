package fetch

import (
	"context"

	"github.com/runnel-io/runnel/internal/host/memory"
)

// ReadPeer implements broker.Broker.ReadPeer, which documents it.
func (svc *Service) ReadPeer(ctx context.Context, token string) string {
	if svc.cluster.Standalone() {
		return ""
	}
	// The read itself reports a bad token, and confirms that a shard is missing.
	it, err := svc.openToken(token, svc.cluster.NowMs())
	if err != nil {
		return ""
	}
	if s, ok := svc.meta.StreamByID(it.Stream); ok {
		if shard, ok := s.Shard(it.Shard); ok {
			return svc.peerFor(ctx, shard.GroupAt(it.Position))
		}
	}
	return ""
}

// ReadPeer is broker.Broker.ReadPeer for the subscription's next read.
func (s *Subscription) ReadPeer(ctx context.Context) string {
	if s.svc.cluster.Standalone() {
		return ""
	}
	if g := s.replica(); g != nil {
		if _, fresh := s.freshAsOf(g); fresh {
			return ""
		}
	}
	return s.svc.peerFor(ctx, s.r.Shard.GroupAt(s.next))
}

func (svc *Service) peerFor(ctx context.Context, group uint32) string {
	switch leader := svc.cluster.Leader(ctx, group); leader {
	case "":
		return memory.NoLeader
	case svc.cluster.NodeID():
		return ""
	default:
		return leader
	}
}
