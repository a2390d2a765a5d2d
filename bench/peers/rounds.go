package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// rounds lets systems take turns. Only one is loaded at a time. The others of the suite stay up and idle,
// because a JVM would need another long warm-up after each restart.
type rounds struct {
	systems       []contender
	dir           string
	profiles      string        // directory for CPU profiles; empty for none
	warm, warmMax time.Duration // bounds of the warm-up before each measurement
	length        time.Duration // of a measurement
	fill          int64         // bytes that a replay reads, and the largest backlog of a queue
	fanOutRate    float64       // records put per second when fan-out latency is measured; 0 means half load
	usualRate     float64       // records offered per second in the usual workload
	pollEvery     time.Duration // for each shard of the usual workload

	running map[system]*cluster
	samples []sample
}

// cluster is the running servers of a system. Contenders that differ only in their variant share one.
type cluster struct {
	servers harness.Servers
	dataDir string
	topics  int                // created so far
	warmed  map[string]float64 // the rate at the end of the first warm-up, by contender and load
}

// run adds to r.samples. After a failure it continues with the other measurements, and returns all errors.
func (r *rounds) run(ctx context.Context, first, count int) (err error) {
	r.running = map[system]*cluster{}
	for _, suite := range suites {
		if !slices.ContainsFunc(r.systems, func(c contender) bool { return c.runsAny(suite...) }) {
			continue
		}
		err = errors.Join(err, r.stopUnused(suite))
		for round := first; round < first+count; round++ {
			for _, l := range suite {
				err = errors.Join(err, r.compare(ctx, l, round))
			}
		}
	}
	return errors.Join(err, ctx.Err(), r.stopUnused(nil))
}

// compare gives each system of a load its turn. Each round starts with another one.
func (r *rounds) compare(ctx context.Context, l load, round int) (failed error) {
	systems := slices.DeleteFunc(slices.Clone(r.systems), func(c contender) bool { return !c.runsAny(l) })
	for i := 0; i < len(systems) && ctx.Err() == nil; i++ {
		c := systems[(i+round-1)%len(systems)]
		taken, err := r.takeTurn(ctx, c, l, round)
		if err != nil {
			err = fmt.Errorf("round %d: %s: %s: %w", round, c.name, l.name, err)
			harness.Logf("%v", err)
			failed = errors.Join(failed, err, r.stop(c.system)) // Its next turn gets new servers.
			continue
		}
		for _, s := range taken {
			harness.Logf("round %d: %s: %s: %s", round, s.System, s.Load, s.summary(l))
		}
		r.samples = append(r.samples, taken...)
	}
	return failed
}

func (r *rounds) takeTurn(ctx context.Context, c contender, l load, round int) ([]sample, error) {
	if err := r.start(ctx, c); err != nil {
		return nil, fmt.Errorf("start: %w", err)
	}
	t := &turn{rounds: r, contender: c, cluster: r.running[c.system], round: round}
	taken, err := t.take(ctx, l)
	if err != nil || c.name != runnelThree || !slices.Contains(besideBareLoop, l) {
		return taken, err
	}
	o, err := limit(ctx, filepath.Join(t.dataDir, "limit"), taken[0].Entry, r.length)
	bare := newSample(o, l, bareLoop, round)
	bare.Entry = taken[0].Entry
	return append(taken, bare), err
}

// start starts the contender's servers unless they are running.
func (r *rounds) start(ctx context.Context, c contender) error {
	if r.running[c.system] != nil {
		return nil
	}
	dir, err := os.MkdirTemp(r.dir, "runnel-peers-")
	if err != nil {
		return err
	}
	harness.Logf("starting %s", c.name)
	servers, err := c.system.start(ctx, dir)
	r.running[c.system] = &cluster{servers: servers, dataDir: dir, warmed: map[string]float64{}}
	return err
}

func (r *rounds) stop(s system) error {
	c := r.running[s]
	if c == nil {
		return nil
	}
	delete(r.running, s)
	c.servers.Kill()
	if d, ok := s.(delayer); ok {
		d.stopDelays()
	}
	return os.RemoveAll(c.dataDir)
}

// stopUnused stops the systems that run no load of the suite.
func (r *rounds) stopUnused(suite []load) (err error) {
	for s := range r.running {
		if !slices.ContainsFunc(r.systems, func(c contender) bool { return c.system == s && c.runsAny(suite...) }) {
			err = errors.Join(err, r.stop(s))
		}
	}
	return err
}

// serversExcept returns the running servers of all other systems.
func (r *rounds) serversExcept(except system) (all harness.Servers) {
	for s, c := range r.running {
		if s != except {
			all = append(all, c.servers...)
		}
	}
	return all
}
