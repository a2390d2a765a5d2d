package feed

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/stream"
)

// Backlog describes the records that have never been received.
type Backlog struct {
	Records uint64 `json:"records"` // an upper bound
	AgeMs   int64  `json:"ageMs"`   // of the oldest
	Problem string `json:"problem"` // why some shards are not included
}

func (b *Backlog) add(other Backlog) {
	*b = Backlog{b.Records + other.Records, max(b.AgeMs, other.AgeMs), cmp.Or(b.Problem, other.Problem)}
}

type backlogRequest struct {
	Group   uint32         `json:"group"`
	StartMs int64          `json:"startMs"`
	Places  []broker.Place `json:"places"`
}

const callBacklog broker.ServiceCall[backlogRequest, Backlog] = "queue.backlog"

func serveBacklog(b *broker.Broker) {
	callBacklog.Handle(b, func(ctx context.Context, req backlogRequest) (sum Backlog, _ error) {
		progress, err := b.Progress(ctx, broker.ProgressRequest{Group: req.Group, Places: req.Places})
		if err != nil {
			return sum, err
		}
		for _, i := range progress.Readable {
			one, err := shardBacklog(ctx, b, req, req.Places[i])
			if stream.CodeOf(err) == stream.CodeUnavailable || ctx.Err() != nil {
				return sum, cmp.Or(err, ctx.Err())
			}
			if err != nil {
				one.Problem = countProblem(req.Places[i], err)
			}
			sum.add(one)
		}
		return sum, nil
	})
}

func shardBacklog(ctx context.Context, b *broker.Broker, req backlogRequest, at broker.Place) (one Backlog, err error) {
	if at.Next == 0 && req.StartMs > 0 {
		meta, err := Source{Broker: b, Stream: at.Shard.Stream}.Metadata()
		if err != nil {
			return one, err
		}
		sh, ok := meta.Shard(at.Shard.Index)
		if !ok {
			return one, nil // it has expired, or has only just been created
		}
		h, err := firstBlock(ctx, b, sh, req.StartMs)
		if err != nil || h.Count == 0 {
			return one, err
		}
		at.Next = h.First
	}
	one.Records, one.AgeMs, err = b.ShardLag(req.Group, at.Shard, at.Next)
	return one, err
}

func countProblem(at broker.Place, err error) string {
	return fmt.Sprintf("cannot count the backlog of %s: %s", at.Shard.Name(), publicMessage(err))
}

// Backlog asks the shards' leaders how many records follow the cursors.
func (s Source) Backlog(ctx context.Context, cursors map[uint32]stream.Position) (sum Backlog, _ error) {
	meta, err := s.Metadata()
	if err != nil {
		return sum, err
	}
	places := map[uint32][]broker.Place{}
	for sh := range shardscan.Readable(meta) {
		next, _ := s.position(sh, cursors) // a moving shard has no records in its new group yet
		places[sh.Group] = append(places[sh.Group], broker.Place{Shard: sh.ID, Next: next})
	}
	results := make([]Backlog, len(places))
	var calls sync.WaitGroup
	for i, group := range slices.Sorted(maps.Keys(places)) {
		calls.Go(supervise.Func(ctx, func() {
			var err error
			if results[i], err = callBacklog.AtLeader(ctx, s.Broker, group, backlogRequest{group, s.StartMs, places[group]}); err != nil {
				results[i].Problem = countProblem(places[group][0], err)
			}
		}))
	}
	calls.Wait()
	for _, one := range results {
		sum.add(one)
	}
	return sum, nil
}
