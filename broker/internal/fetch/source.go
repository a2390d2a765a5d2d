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
	r, from, err := svc.openIterator(ctx, token)
	if err != nil {
		return "" // nothing will be read
	}
	return svc.peerFor(ctx, r.Shard.GroupAt(from))
}

// ReadPeer is broker.Broker.ReadPeer for the subscription's next read.
func (s *Subscription) ReadPeer(ctx context.Context) string {
	if s.svc.cluster.Standalone() {
		return ""
	}
	if g := s.replica(); g != nil && s.maxStale > 0 {
		if at, sure := s.svc.groups.FreshAsOf(g); sure && s.svc.cluster.Elapsed()-at <= s.maxStale {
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
