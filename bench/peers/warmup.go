package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

const (
	warmUpStep = time.Second
	maxRewarm  = 12 * time.Second // for a load that the servers have been warmed up for
)

// warmWith repeats step until its rate stops rising. The rate of a system with a JIT compiler rises slowly and
// in jumps, so its first warm-up for each load has a longer minimum and compares longer windows.
func (t *turn) warmWith(l load, step func() (harness.Outcome, error)) (err error) {
	key := t.warmUpKey(l)
	w := harness.WarmUp{Min: t.warm, Max: t.warmMax, Window: 2, Known: t.warmed[key], CompilerCPU: t.servers.CompilerCPU}
	if w.Known > 0 {
		w.Max = min(w.Max, max(w.Min, maxRewarm))
	}
	if jit, ok := t.system.(compiler); ok && w.Known == 0 {
		first, later := jit.minWarmUp()
		w.Min, w.Window = max(w.Min, later), 4
		if len(t.warmed) == 0 {
			w.Min = max(w.Min, first)
		} else {
			w.Max = min(w.Max, max(w.Min, w.Max/3))
		}
	}
	earlier := t.warmUp.Took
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
	t.warmUp.Took += earlier
	if w.Known == 0 {
		t.warmed[key] = t.warmUp.Rate
	}
	return nil
}

func (t *turn) warmUpKey(l load) string { return t.name + "/" + l.name }

// stepsPerTopic bounds the disk space of a long warm-up.
const stepsPerTopic = 8

// precompile gives a system with a JIT compiler its first, long warm-up for a load of puts. It replaces the
// topic regularly, because a JVM discards compiled code when it first sees a topic created or deleted.
func (t *turn) precompile(ctx context.Context, l load, src *harness.Source) error {
	if _, ok := t.system.(compiler); !ok || t.warmed[t.warmUpKey(l)] > 0 {
		return nil
	}
	to, err := t.open(ctx, l)
	if err != nil {
		return err
	}
	steps := 0
	err = t.warmWith(l, func() (harness.Outcome, error) {
		if steps++; steps%stepsPerTopic == 0 {
			next, err := t.open(ctx, l)
			if err == nil {
				err = to.drop(ctx)
				to = next
			}
			if err != nil {
				return harness.Outcome{}, err
			}
		}
		return l.run(ctx, to, src, warmUpStep)
	})
	return errors.Join(err, to.drop(ctx))
}
