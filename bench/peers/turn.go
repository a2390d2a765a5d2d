package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// turn is one load on one contender in one round.
type turn struct {
	*rounds
	contender
	*cluster
	round int

	warmUp      harness.Warmed
	warmUpSteps []float64
}

// turnTimeout is the time that a turn may take beyond its warm-up and measurement.
const turnTimeout = 10 * time.Minute

func (t *turn) take(ctx context.Context, l load) ([]sample, error) {
	ctx, cancel := context.WithTimeout(ctx, turnTimeout+t.warmMax+2*l.duration(t.length))
	defer cancel()
	l.variant = t.variant
	switch {
	case l.polled():
		return t.usual(ctx, l)
	case l.queues():
		return t.work(ctx, l)
	case l.fansOut():
		return t.fanOut(ctx, l)
	case l.replays():
		return t.replay(ctx, l)
	}
	return t.puts(ctx, l)
}

func (t *turn) open(ctx context.Context, l load) (topic, error) {
	t.topics++ // The deletion of an earlier topic may not have finished, so names are not reused.
	return t.system.open(ctx, fmt.Sprint(l.name, "-", t.topics), l)
}

// with passes a new topic to do, and deletes it afterwards.
func (t *turn) with(ctx context.Context, l load, do func(topic) ([]sample, error)) ([]sample, error) {
	to, err := t.open(ctx, l)
	if err != nil {
		return nil, err
	}
	taken, err := do(to)
	return taken, errors.Join(err, to.drop(ctx))
}

// puts measures a load of puts.
func (t *turn) puts(ctx context.Context, l load) ([]sample, error) {
	src := l.source()
	if err := t.precompile(ctx, l, src); err != nil {
		return nil, err
	}
	return t.with(ctx, l, func(to topic) ([]sample, error) { return t.measurePuts(ctx, l, to, src) })
}

// measurePuts fails if an acknowledged record cannot be read back.
func (t *turn) measurePuts(ctx context.Context, l load, to topic, src *harness.Source) ([]sample, error) {
	var put harness.Tally
	lasting := func(length time.Duration) func() (harness.Outcome, error) {
		return func() (harness.Outcome, error) {
			o, err := l.run(ctx, to, src, length)
			put.Add(o.Tally)
			return o, err
		}
	}
	// The warm-up uses the measured topic, because Kafka runs at about half speed in a topic's first seconds.
	if err := t.warmWith(l, lasting(warmUpStep)); err != nil {
		return nil, err
	}
	stored, err := t.account(ctx, l, lasting(l.duration(t.length)))
	if err != nil {
		return nil, err
	}
	if l.name != putRecords.name {
		_, err := readBack(ctx, to, put)
		return []sample{stored}, err
	}
	t.warmUp, t.warmUpSteps = harness.Warmed{}, nil // Only the puts had one.
	read, err := t.account(ctx, getRecords, func() (harness.Outcome, error) { return readBack(ctx, to, put) })
	return []sample{stored, read}, err
}
