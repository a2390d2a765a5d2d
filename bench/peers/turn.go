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
	case l.queues():
		return t.work(ctx, l)
	case l.fansOut():
		return t.fanOut(ctx, l)
	case l.replays():
		return t.replay(ctx, l)
	}
	return t.puts(ctx, l)
}

// with passes a new topic to do, and deletes it afterwards.
func (t *turn) with(ctx context.Context, l load, do func(topic) ([]sample, error)) ([]sample, error) {
	t.topics++ // The deletion of an earlier topic may not have finished, so names are not reused.
	to, err := t.system.open(ctx, fmt.Sprint(l.name, "-", t.topics), l)
	if err != nil {
		return nil, err
	}
	taken, err := do(to)
	return taken, errors.Join(err, to.drop(ctx))
}

const warmUpStep = time.Second

// warmWith repeats step until its rate stops rising. The rate of a system with a JIT compiler rises slowly and
// in jumps, so its first warm-up for each load has a longer minimum and compares longer windows.
func (t *turn) warmWith(l load, step func() (harness.Outcome, error)) (err error) {
	key := t.name + "/" + l.name
	w := harness.WarmUp{Min: t.warm, Max: t.warmMax, Window: 2, Known: t.warmed[key]}
	if jit, ok := t.system.(compiler); ok && w.Known == 0 {
		first, later := jit.minWarmUp()
		w.Min, w.Window = max(w.Min, later), 4
		if len(t.warmed) == 0 {
			w.Min = max(w.Min, first)
		}
	}
	t.warmUp, err = w.Run(func() (float64, error) {
		o, err := step()
		speed := o.Rate()
		if l.paced { // The rate is fixed, so the warm-up lasts until the latency stops falling.
			speed = 1 / o.Latencies.At(0.5).Seconds()
		}
		t.warmUpSteps = append(t.warmUpSteps, speed)
		return speed, err
	})
	if err != nil {
		return fmt.Errorf("warm up: %w", err)
	}
	if w.Known == 0 {
		t.warmed[key] = t.warmUp.Rate
	}
	return nil
}

// puts measures a load of puts. The warm-up has its own topic, which need not be read back.
func (t *turn) puts(ctx context.Context, l load) ([]sample, error) {
	src := l.source()
	if _, err := t.with(ctx, l, func(to topic) ([]sample, error) {
		return nil, t.warmWith(l, func() (harness.Outcome, error) { return l.run(ctx, to, src, warmUpStep) })
	}); err != nil {
		return nil, err
	}
	return t.with(ctx, l, func(to topic) ([]sample, error) { return t.measurePuts(ctx, l, to, src) })
}

// measurePuts fails if an acknowledged record cannot be read back.
func (t *turn) measurePuts(ctx context.Context, l load, to topic, src *harness.Source) ([]sample, error) {
	// The first puts to a new topic wait for leaders and connections, so they are not measured.
	put, err := l.run(ctx, to, src, 0)
	if err != nil {
		return nil, err
	}
	stored, err := t.account(ctx, l, func() (harness.Outcome, error) {
		o, err := l.run(ctx, to, src, l.duration(t.length))
		put.Add(o.Tally)
		return o, err
	})
	if err != nil {
		return nil, err
	}
	if l.name != putRecords.name {
		_, err := readBack(ctx, to, put.Tally)
		return []sample{stored}, err
	}
	t.warmUp, t.warmUpSteps = harness.Warmed{}, nil // Only the puts had one.
	read, err := t.account(ctx, getRecords, func() (harness.Outcome, error) { return readBack(ctx, to, put.Tally) })
	return []sample{stored, read}, err
}
