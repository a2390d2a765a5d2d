package shardscan

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/lists"
)

const (
	// idleAfter is how long after its last record a Follower keeps its own call open at each leader.
	// That has the least latency, but wakes for every write to the group. An idle Follower uses the
	// node's shared watch instead.
	idleAfter = time.Second
	// MaxIdle bounds a wait for a timer, in case that the wall clock is changed.
	MaxIdle = time.Minute
)

// wait returns when a shard may be readable, the watermark may have reached untilMs or released a
// buffered record, or the deadline has passed.
func (f *Follower[R]) wait(ctx context.Context, untilMs int64, deadline time.Time) error {
	var heldMs int64 // the newest record that waits for a watermark
	for _, s := range f.shards {
		if s.backlogged() {
			heldMs = max(heldMs, s.boundMs, 1)
		}
	}
	nowMs := f.Now().UnixMilli()
	switch {
	case heldMs > 0:
		return f.poll(ctx, heldMs+1, idleAfter, false)
	case untilMs <= nowMs:
		return f.poll(ctx, untilMs, idleAfter, false)
	}
	timeout := time.Duration(min(untilMs-nowMs, MaxIdle.Milliseconds())) * time.Millisecond
	if !deadline.IsZero() {
		timeout = min(timeout, time.Until(deadline))
	}
	if time.Since(f.activeAt) < idleAfter {
		return f.poll(ctx, 0, min(timeout+time.Millisecond, idleAfter), true)
	}
	f.records = nil // they pin their blocks
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	Await(ctx, f.Broker, f.stream.Name, lists.Map(f.shards, (*followed).place)...)
	return nil
}

// Await returns when one of the places in the named stream may have a record, its shard has closed, or
// ctx has ended. It is for idle readers, because all waits of a node share one call to each leader.
func Await(ctx context.Context, b *broker.Broker, name string, places ...broker.Place) {
	ctx, wake := context.WithCancel(ctx)
	defer wake()
	for _, p := range places {
		b.Watch(ctx, name, p.Shard.Name(), p.Next, wake)
	}
	<-ctx.Done()
}

// poll asks the leaders about the shards that have been read to their ends. Each waits up to
// timeout for a record or for its watermark to reach untilMs. If first is set, the first response
// ends the other calls.
func (f *Follower[R]) poll(ctx context.Context, untilMs int64, timeout time.Duration, first bool) error {
	groups := map[uint32][]*followed{}
	for _, s := range f.shards {
		if !s.backlogged() && (untilMs == 0 || s.boundMs < untilMs) {
			groups[s.group] = append(groups[s.group], s)
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var calls errgroup.Group
	for group, shards := range groups {
		calls.Go(supervise.ErrFunc(ctx, func() error {
			if first {
				defer cancel()
			}
			req := broker.ProgressRequest{Group: group, Places: lists.Map(shards, (*followed).place), UntilMs: untilMs, WaitMs: timeout.Milliseconds()}
			p, err := f.Broker.Progress(ctx, req)
			if err != nil {
				if first && ctx.Err() != nil {
					return nil
				}
				return err
			}
			for _, i := range p.Readable {
				shards[i].readable = true
			}
			for _, s := range shards {
				if !s.readable {
					s.boundMs = max(s.boundMs, p.WatermarkMs)
				}
			}
			return nil
		}))
	}
	return calls.Wait()
}
