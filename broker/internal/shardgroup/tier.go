package shardgroup

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/offload"
	"github.com/runnel-io/runnel/cluster"
)

// evictCall reports to a group's leader which segments exceed a follower's budget.
type evictCall struct {
	Group  uint32         `json:"Group"`
	Demand offload.Demand `json:"Demand"`
}

var callEvict = cluster.Call[evictCall, struct{}]{Name: "group.evict", Idempotent: true}

func (svc *Service) newOffloader(g *Group) *offload.Offloader {
	return svc.offload.Add(offload.Config{
		Raft: g.Raft, Machine: g.Machine, Coalescer: g.Coalescer, Logger: svc.log.With("group", g.ID),
		MayExpire: g.MayExpire,
		Pinned:    func(ctx context.Context) bool { return svc.cfg.Pinned != nil && svc.cfg.Pinned(ctx, g.ID) },
		OnCorrupt: func(err error) { svc.ReportCorrupt(g.ID, err) },
		AskLeader: func(ctx context.Context, d offload.Demand) error {
			_, err := cluster.AtLeader(ctx, svc.cluster, g.ID, callEvict, evictCall{g.ID, d})
			return err
		},
	})
}

func (svc *Service) handleEvict(_ context.Context, c evictCall) (struct{}, error) {
	g := svc.Get(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return struct{}{}, cluster.ErrNoLeader
	}
	g.Offloader.Ask(c.Demand)
	return struct{}{}, nil
}
