package unread

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/stream"
)

// cutTimeout bounds each half of the check that delays a shorter retention: listing the readers, and checking them.
const cutTimeout = 2 * time.Second

// cutCall asks a data group's leader which readers a retention of Hours would overtake. It is not a checkCall,
// because an older node would answer that for the current retention, and hide that it has not checked.
type cutCall struct {
	Group  uint32          `json:"Group"`
	Of     Readers         `json:"Of"`
	Stream stream.StreamID `json:"Stream"`
	Hours  uint32          `json:"Hours"`
}

var callCut = cluster.Call[cutCall, cluster.Empty]{Name: "unread.cut", Idempotent: true}

// BeforeRetentionCut reports the readers from which a shorter retention is about to take records. Running
// readers would skip those before the next round. It takes a few seconds at most, and logs what it cannot check.
func (svc *Service) BeforeRetentionCut(ctx context.Context, s *metadata.Stream, hours uint32) {
	// Subscription filters, which read the streams of logs, are checked only against caps.
	if age := time.Duration(svc.cluster.NowMs()-s.CreatedMs) * time.Millisecond; age <= time.Duration(hours)*time.Hour || logstore.Is(s.Name) {
		return
	}
	all, err := svc.list(ctx, cutTimeout, true)
	if of := all.Of([]stream.StreamID{s.ID}); !of.empty() {
		checking, cancel := context.WithTimeout(ctx, cutTimeout)
		defer cancel()
		err = errors.Join(err, inParallel(slices.Collect(maps.Keys(dataGroupsOf(s))), func(group uint32) error {
			_, err := cluster.AtLeader(checking, svc.cluster, group, callCut, cutCall{group, of, s.ID, hours})
			return err
		}))
	}
	if err != nil && ctx.Err() == nil {
		svc.cluster.Logger().Warn("cannot check every reader before a shorter retention applies; records may expire unread without an alarm",
			"stream", s.Name, "hours", hours, "error", err)
	}
}

func (svc *Service) handleCut(ctx context.Context, c cutCall) (cluster.Empty, error) {
	g := svc.groups.Get(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return cluster.Empty{}, cluster.ErrNoLeader
	}
	nowMs := g.Coalescer.ExpiryMs()
	listing, cancel := context.WithTimeout(ctx, cutTimeout/2) // leaves time for the checkpoints that have arrived
	defer cancel()
	places, err := svc.placesIn(listing, shardsOf(g, []stream.StreamID{c.Stream}), c.Of)
	var losses []loss
	for _, p := range places {
		if !p.checkedAgainstRetention() {
			continue
		}
		cut := shardstate.Visible(*p.shard)
		cut.RetentionHours = c.Hours
		horizonMs := cut.HorizonMs(nowMs)
		if next, lost := svc.overtaken(ctx, g, p, horizonMs, nextRecord{}); lost {
			losses = append(losses, p.lostBefore(horizonMs, next.arrivedMs))
		}
	}
	svc.report(ctx, losses)
	return cluster.Empty{}, cmp.Or(err, ctx.Err())
}
