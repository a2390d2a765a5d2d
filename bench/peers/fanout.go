package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// broadcast is the topic of a load that has subscribers.
type broadcast interface {
	// subscribe returns a subscriber of all partitions from their start, with its own client and connections.
	subscribe(ctx context.Context) (harness.Subscriber, error)
}

// fanOut measures the delivery of new records to all subscribers.
func (t *turn) fanOut(ctx context.Context, l load) ([]sample, error) {
	var rate float64
	if l.paced {
		if rate = t.fanOutRate; rate == 0 {
			rate = halfLoad(t.samples, l, t.name, t.round)
		}
		if rate == 0 {
			harness.Logf("round %d: %s: %s: skipped, because the system did not reach the rate in %s", t.round, t.name, l.name, fanOut.name)
			return nil, nil
		}
	}
	return t.with(ctx, l, func(to topic) (taken []sample, err error) {
		subscribers := make([]harness.Subscriber, l.subscribers)
		for i := range subscribers {
			if subscribers[i], err = to.(broadcast).subscribe(ctx); err != nil {
				return nil, fmt.Errorf("subscribe: %w", err)
			}
			defer func() { err = errors.Join(err, subscribers[i].Close()) }()
		}
		src := l.source()
		lasting := func(length time.Duration) func() (harness.Outcome, error) {
			puts := harness.Puts{Callers: l.callers, Batch: l.batch, Duration: length, Rate: rate, Stamp: l.paced}
			return func() (harness.Outcome, error) { return puts.FanOut(ctx, to, src, subscribers) }
		}
		if err := t.warmWith(l, lasting(warmUpStep)); err != nil {
			return nil, err
		}
		s, err := t.account(ctx, l, lasting(t.length))
		return []sample{s}, err
	})
}

// halfLoad returns the records per second to put while latency is measured. All systems of a round get the
// same rate: half of what the faster peer sustained in the fanout load, or the slower peer if the load is light.
// If Runnel sustained less than that peer, it is half of Runnel's rate. The result is 0 for a system that
// cannot keep up, whose latency would only reflect the length of the measurement.
func halfLoad(all []sample, l load, system string, round int) float64 {
	var ours, peer, own float64
	for _, s := range all {
		if s.Load != fanOut.name || s.Round != round || s.System == runnelOnce {
			continue
		}
		sustained := s.recordRate(fanOut) / float64(fanOut.subscribers)
		if s.System == system {
			own = sustained
		}
		switch {
		case s.System == runnelThree:
			ours = sustained
		case l.light && peer > 0:
			peer = min(peer, sustained)
		default:
			peer = max(peer, sustained)
		}
	}
	if rate := min(cmp.Or(ours, peer), cmp.Or(peer, ours)) / 2; rate < own {
		return rate
	}
	return 0
}
