package streamcopy

import (
	"context"
	"errors"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// maxQueuedBytes bounds the copied records in a group's write batcher. It fills the two entries in flight
// and the next one, so a put of a live stream waits for at most one more.
const maxQueuedBytes = 3 * 512 << 10

// Append implements mirror.Streams.
func (svc *Service) Append(ctx context.Context, a mirror.Append) (mirror.Place, error) {
	ref, err := svc.deps.Groups.ShardByID(ctx, a.Shard)
	if err != nil {
		return mirror.Place{}, err
	}
	if len(a.Records) > 0 && a.Records[0].Number != "" {
		a.After.ArrivedMs = max(a.After.ArrivedMs, a.FloorMs)
	}
	for {
		c, err := nextBatch(ref.Shard, a.After, a.Records)
		if err == nil {
			err = svc.checkNumbers(ctx, ref.Stream, ref.Shard, a.After, c.Last)
		}
		if err != nil {
			return mirror.Place{}, err
		}
		if a.After, a.Records = c.Last, a.Records[len(c.Records.all):]; len(a.Records) == 0 {
			c.CompleteMs = a.CompleteMs
		}
		if _, err := cluster.AtLeader(ctx, svc.cluster, ref.Shard.Group, callAppend, c); err != nil {
			return mirror.Place{}, err
		}
		if len(a.Records) == 0 {
			return a.After, nil
		}
	}
}

func (svc *Service) handleAppend(ctx context.Context, c appendCall) (none cluster.Empty, err error) {
	ref, err := svc.deps.Groups.ShardByID(ctx, c.Shard)
	if err != nil {
		return none, err
	}
	g := svc.deps.Groups.Get(ref.Shard.Group)
	if g == nil || !g.Coalescer.Serving() {
		return none, cluster.ErrNoLeader
	}
	mark := &shardstate.CopiedBlock{After: c.After, First: c.First, Last: c.Last}
	st, _ := g.Machine.Shard(c.Shard)
	if err = st.Mirror.Rejects(mark); err == nil && len(c.Records.all) > 0 {
		err = svc.store(ctx, ref.Stream, g, coalesce.Batch{Shard: c.Shard, Records: c.Records.all, Copied: mark})
	}
	if err == nil && c.CompleteMs > 0 {
		svc.deps.Views.SetComplete(c.Shard, c.CompleteMs)
	}
	return none, err
}

// store appends a batch, unless that would take the room of live streams.
func (svc *Service) store(ctx context.Context, s *metadata.Stream, g *shardgroup.Group, b coalesce.Batch) (err error) {
	if err := checkClock(b.Copied.Last.ArrivedMs, g.Coalescer.NowMs()); err != nil {
		return err
	}
	if err := svc.deps.CheckDisks(ctx, g.ID); err != nil {
		return err
	}
	if err := svc.deps.Caps.CheckRestore(s.Name); err != nil {
		return err
	}
	bytes := int64(stream.BlockSize(b.Records))
	admission, err := svc.deps.Caps.Admit(ctx, s, bytes)
	if err != nil {
		return err
	}
	defer admission.Done()
	b.Codec = svc.meta.Compression(s).Codec()
	if b.Seal, err = svc.deps.Keys.SealFor(ctx, s); err != nil {
		return err
	}
	shared, _ := svc.queued.LoadOrStore(g.ID, semaphore.NewWeighted(maxQueuedBytes))
	queued, weight := shared.(*semaphore.Weighted), min(bytes, maxQueuedBytes)
	if err := queued.Acquire(ctx, weight); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "stopped waiting for other copied records")
	}
	defer queued.Release(weight)
	results, err := g.Coalescer.Append(ctx, []coalesce.Batch{b})
	if err != nil {
		return err
	}
	if err = results[0].Spans[0].Err; errors.As(err, new(*shardlog.ClosedError)) {
		return shardstate.ErrCopyConflict
	}
	return err
}
