package capping

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/stream"
)

// horizonCall is Service.Horizon for one group.
type horizonCall struct {
	Group  uint32          `json:"Group"`
	Stream stream.StreamID `json:"Stream"`
	KeepMs int64           `json:"KeepMs"`
	Commit bool            `json:"Commit"`
}

// Horizon is in the time of a shard's leader, which also stamps its records.
type Horizon struct {
	BeforeMs int64 `json:"BeforeMs"` // records that arrived earlier have expired
	NowMs    int64 `json:"NowMs"`
}

var callHorizon = cluster.Call[horizonCall, Horizon]{Name: "group.horizon", Idempotent: true}

var errNoRoomForVideo = stream.Errorf(stream.CodeDiskFull, "the disk is nearly full, and the rest is kept for streams; shorten the retention of video or cap it")

// roomForVideo takes the results of storage.Store.Space. Video leaves streams 5% of a disk, up to 4 GiB.
func roomForVideo(_, total uint64, spare int64, err error) bool {
	return err != nil || spare > int64(min(total/20, 4<<30))
}

// VideoStores returns the names of the streams that hold video, as far as this node knows.
func (svc *Service) VideoStores() []string { return svc.names(logstore.IsVideo) }

// Horizon asks the leaders of a shard which records have expired: by retention, by a cap or, unless keep
// is 0, because they are older than that. With commit, the result is permanent, and a leader that doubts
// its clock leaves the retention out of it.
func (svc *Service) Horizon(ctx context.Context, id stream.ShardID, keep time.Duration, commit bool) (h Horizon, _ error) {
	r, err := svc.groups.ShardByID(ctx, id)
	if err != nil {
		return h, err
	}
	for _, group := range r.Shard.Groups() {
		part, err := cluster.AtLeader(ctx, svc.cluster, group, callHorizon, horizonCall{group, id.Stream, keep.Milliseconds(), commit})
		if err != nil {
			return h, err
		}
		if h.BeforeMs = max(h.BeforeMs, part.BeforeMs); group == r.Shard.Group {
			h.NowMs = part.NowMs
		}
	}
	return h, nil
}

func (svc *Service) handleHorizon(ctx context.Context, c horizonCall) (h Horizon, err error) {
	g := svc.replica(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return h, cluster.ErrNoLeader
	}
	var s shardlog.ShardState
	g.Machine.EachShardOf(c.Stream, func(only shardlog.ShardState) { s = only })
	// A cap's floor comes from records' stamps, which stay ahead of the expiry clock after the wall clock steps back.
	expiryMs := g.Coalescer.ExpiryMs()
	h.NowMs, h.BeforeMs = g.Coalescer.NowMs(), s.FloorMs
	if s.RetentionHours > 0 && (!c.Commit || g.MayExpire()) {
		h.BeforeMs = s.HorizonMs(expiryMs)
	}
	// Stopping at the last record keeps a wrong clock from hiding later ones.
	if beforeMs := min(expiryMs-c.KeepMs, s.LastArrivalMs+1); c.KeepMs > 0 && c.KeepMs < s.RetentionMs() && beforeMs > h.BeforeMs {
		if h.BeforeMs = beforeMs; c.Commit {
			_, err = g.Coalescer.Do(ctx, shardlog.Expire{Stream: c.Stream, BeforeMs: beforeMs})
		}
	}
	return h, err
}
