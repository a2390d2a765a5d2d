package capping

import (
	"context"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/domain/logstore"
	"github.com/runnel-io/runnel/stream"
)

// horizonCall is Service.Horizon for one group.
type horizonCall struct {
	Group     uint32          `json:"Group"`
	Stream    stream.StreamID `json:"Stream"`
	RaiseToMs int64           `json:"RaiseToMs"`
}

var callHorizon = cluster.Call[horizonCall, int64]{Name: "group.horizon", Idempotent: true}

// VideoStores returns the names of the streams that hold video, as far as this node knows.
func (svc *Service) VideoStores() []string { return svc.names(logstore.IsVideo) }

// Horizon asks the leaders of a stream for the arrival time before which its records have expired, by
// retention or by a cap. Unless raiseToMs is 0, it first expires the records that arrived before that time.
func (svc *Service) Horizon(ctx context.Context, id stream.ShardID, raiseToMs int64) (horizonMs int64, _ error) {
	r, err := svc.groups.ShardByID(ctx, id)
	if err != nil {
		return 0, err
	}
	for _, group := range r.Shard.Groups() {
		ms, err := cluster.AtLeader(ctx, svc.cluster, group, callHorizon, horizonCall{group, id.Stream, raiseToMs})
		if err != nil {
			return 0, err
		}
		horizonMs = max(horizonMs, ms)
	}
	return horizonMs, nil
}

func (svc *Service) handleHorizon(ctx context.Context, c horizonCall) (ms int64, err error) {
	g := svc.replica(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return 0, cluster.ErrNoLeader
	}
	var nowMs, lastMs int64
	if g.MayExpire() { // the caller deletes rows by the result, so it must not stem from a doubtful clock
		nowMs = g.Coalescer.ExpiryMs()
	}
	g.Machine.EachShardOf(c.Stream, func(s shardlog.ShardState) { ms, lastMs = s.HorizonMs(nowMs), s.LastArrivalMs })
	if beforeMs := min(c.RaiseToMs, lastMs+1); beforeMs > ms {
		ms = beforeMs
		_, err = g.Coalescer.Do(ctx, shardlog.Expire{Stream: c.Stream, BeforeMs: ms})
	}
	return ms, err
}
