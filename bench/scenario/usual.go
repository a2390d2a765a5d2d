package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/internal/arrivals"
	"github.com/runnel-io/runnel/bench/internal/polls"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/stream"
)

// usual puts records while every shard is polled at a fixed interval, and checks that each is read once.
func (r *Run) usual(ctx context.Context) error {
	return r.onStream(ctx, func(ctx context.Context) error {
		return withBacklogLimit(ctx, maxWaitingRecords, "records", r.loadUsual)
	})
}

// shardPoller is the state of one shard's poller. Other goroutines read it only after the poller has ended.
type shardPoller struct {
	shard    string
	caughtUp time.Time // when the latest poll began that left nothing to read
	closed   time.Time // when the shard was found closed and fully read
}

func (r *Run) loadUsual(ctx context.Context, limit arrivals.Limit) error {
	shards, err := r.cfg.Service.Shards(ctx, r.stream)
	if err != nil {
		return err
	}
	m := arrivals.NewBySequence(r.prepare(true), 1, limit, r.countArrivals)
	pollers, ready := make([]shardPoller, len(shards)), make(chan struct{})
	var begun atomic.Int64
	started := func() {
		if begun.Add(1) == int64(len(shards)) {
			close(ready)
		}
	}
	read := func(ctx context.Context) error {
		schedule := polls.Schedule{Origin: time.Now(), Every: r.cfg.Idle, Shards: len(shards)}
		group, polling := errgroup.WithContext(ctx)
		for i, shard := range shards {
			pollers[i].shard = shard
			group.Go(func() error {
				return r.pollShard(polling, &pollers[i], m, func() error { return schedule.Wait(polling, i) }, sync.OnceFunc(started))
			})
		}
		if err := group.Wait(); ctx.Err() == nil {
			return err
		}
		return nil
	}
	err = r.putAndFollow(ctx, following{putter: m.To(r.cfg.Service.Putter(r.stream)), source: m, read: read, ready: ready, copies: 1, delay: r.cfg.Idle})
	return errors.Join(err, r.checkPolled(m.Counts(), pollers, ctx.Err() != nil))
}

// pollShard polls each time that wait returns. It calls started once it can miss no new record.
func (r *Run) pollShard(ctx context.Context, p *shardPoller, m *arrivals.BySequence, wait func() error, started func()) error {
	defer started()
	if err := wait(); err != nil {
		return err
	}
	asked := time.Now()
	return r.cfg.Service.Poller(r.stream, 0).Read(ctx, p.shard, load.From{Newest: r.cfg.Stream != ""}, func(c *load.Chunk) error {
		m.Read(func(yield func(stream.Sequence) bool) {
			for record := range c.Records {
				if !yield(record.Sequence) {
					return
				}
			}
		})
		started()
		if r.counting.Load() {
			r.read.Add(figures.Sample{At: time.Now(), Calls: 1})
			if c.CaughtUp && !c.Ended {
				p.caughtUp = asked
			}
		}
		if c.Ended {
			p.closed = asked
		}
		err := wait()
		asked = time.Now()
		return err
	})
}

// checkPolled compares what was read with what was acknowledged. An unread record counts as lost only if
// the pollers have passed it, because it may otherwise just be late.
func (r *Run) checkPolled(counts arrivals.Counts, pollers []shardPoller, interrupted bool) error {
	put, read := r.put.Flow(), r.read.Records()
	unread, lost := put.Records-read, counts.Skipped
	if !slices.ContainsFunc(pollers, func(p shardPoller) bool {
		closedBefore := !p.closed.IsZero() && !p.closed.After(r.began)
		return !closedBefore && !p.caughtUp.After(r.ended)
	}) {
		lost = unread
	}
	broken := map[string]int{}
	if lost > 0 {
		broken["lost"] = int(lost)
	}
	if counts.Duplicates > 0 {
		broken["read twice"] = int(counts.Duplicates)
	}
	if len(broken) == 0 && unread > 0 {
		if interrupted || r.cfg.DrainTimeout > 0 {
			return nil // The report has them as unread, and claims no check.
		}
		return fmt.Errorf("%s acknowledged records were not read: the pollers stalled, or the stream was resharded", figures.Grouped(float64(unread)))
	}
	r.checked = &figures.Checked{
		Rounds: 1, Acknowledged: put.Records, Refused: put.Rejected, Unknown: put.Unknown, Served: read + counts.Duplicates + counts.Others, Broken: broken,
	}
	if len(broken) > 0 {
		return ErrBroken
	}
	return nil
}
