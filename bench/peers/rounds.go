package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// sample is one system in one round.
type sample struct {
	Load    string  `json:"load"`
	System  string  `json:"system"`
	Round   int     `json:"round"`
	Records int64   `json:"records"`
	Bytes   int64   `json:"bytes"` // of data
	Seconds float64 `json:"seconds"`
	P50     float64 `json:"p50Seconds,omitempty"` // from put to acknowledgement, or to a queue's receiver
	P99     float64 `json:"p99Seconds,omitempty"`
	CPU     float64 `json:"serverCpuSeconds"` // until nothing was left to write
	LoadCPU float64 `json:"loadCpuSeconds"`
	Written int64   `json:"writtenBytes"`
	Entry   int     `json:"entryBytes,omitempty"` // what a log entry holds: Runnel's, which the bare loop writes as well
}

// leastJITWarmUp keeps a short -warm fair to systems that compile each load's code as it runs.
const leastJITWarmUp = 3 * time.Second

// rounds lets systems take turns. Only one runs at a time.
type rounds struct {
	systems []contender
	dir     string
	warm    time.Duration // before each measurement, which is length long
	length  time.Duration
	fill    int64 // bytes that a replay reads, and the largest backlog of a queue
}

// run returns the samples that were taken before an error with it.
func (r *rounds) run(ctx context.Context, first, count int) (samples []sample, err error) {
	for round := first; round < first+count; round++ {
		for i := range r.systems {
			// Nobody is always the first, also when rounds are taken one by one.
			c := r.systems[(i+round-1)%len(r.systems)]
			taken, err := r.turn(ctx, c, round)
			samples = append(samples, taken...)
			if err != nil {
				return samples, fmt.Errorf("%s: %w", c.name, err)
			}
		}
	}
	return samples, nil
}

// turn is one system in one round, from its start to its end. The bare loop follows
// Runnel, whose entries it writes, when that has stopped.
func (r *rounds) turn(ctx context.Context, c contender, round int) (samples []sample, err error) {
	dir, err := os.MkdirTemp(r.dir, "runnel-peers-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	s, err := c.system.start(ctx, dir)
	if err != nil {
		return nil, fmt.Errorf("start: %w", err)
	}
	defer s.Kill()
	harness.Logf("round %d: %s: started", round, c.name)
	t := &turn{contender: c, servers: s, round: round, dir: dir}
	for i, l := range c.loads {
		warm := r.warm
		if i == 0 {
			warm += c.compiles
		} else if c.compiles > 0 {
			warm = max(warm, leastJITWarmUp)
		}
		var taken []sample
		switch {
		case l.queues():
			taken, err = t.work(ctx, l, r)
		case l.replays():
			taken, err = t.replay(ctx, l, r.fill)
		default:
			taken, err = t.take(ctx, l, warm, r.length)
		}
		if err != nil {
			return samples, fmt.Errorf("%s: %w", l.name, err)
		}
		r.report(taken)
		samples = append(samples, taken...)
	}
	if c.name == runnelThree {
		s.Kill()
		bare, err := r.limits(ctx, dir, samples)
		r.report(bare)
		return append(samples, bare...), err
	}
	return samples, nil
}

func (r *rounds) report(samples []sample) {
	for _, s := range samples {
		harness.Logf("round %d: %s: %s: %.1f MB/s", s.Round, s.System, s.Load, s.rate()/1e6)
	}
}

func (r *rounds) limits(ctx context.Context, dir string, ours []sample) (samples []sample, err error) {
	for _, l := range replicated {
		for _, s := range ours {
			if s.Load != l.name {
				continue
			}
			o, err := limit(ctx, filepath.Join(dir, "limit"), s.Entry, r.length)
			if err != nil {
				return samples, err
			}
			bare := newSample(o, l, bareLoop, s.Round)
			bare.Entry = s.Entry
			samples = append(samples, bare)
		}
	}
	return samples, nil
}

// turn is a system while it runs.
type turn struct {
	contender
	servers harness.Servers
	round   int
	dir     string // holds the servers' data
}

// take measures a load, and then reading back what it put, each time with a new topic.
func (t *turn) take(ctx context.Context, l load, warm, length time.Duration) ([]sample, error) {
	src := l.source()
	if _, err := t.with(ctx, l, l.name+"-warm", func(to topic) ([]sample, error) {
		_, err := l.run(ctx, to, src, warm)
		return nil, err
	}); err != nil {
		return nil, fmt.Errorf("warm up: %w", err)
	}
	return t.with(ctx, l, l.name, func(to topic) ([]sample, error) { return t.measure(ctx, l, to, src, length) })
}

// with hands a new topic to do, and leaves the servers with nothing to write.
func (t *turn) with(ctx context.Context, l load, name string, do func(topic) ([]sample, error)) ([]sample, error) {
	to, err := t.system.open(ctx, name, l)
	if err != nil {
		return nil, err
	}
	taken, err := do(to)
	if err = errors.Join(err, to.drop(ctx)); err == nil {
		err = t.settle(ctx)
	}
	return taken, err
}

// measure fails if anything that was acknowledged is not there.
func (t *turn) measure(ctx context.Context, l load, to topic, src *harness.Source, length time.Duration) ([]sample, error) {
	var put harness.Tally
	stored, err := t.account(ctx, l, func() (harness.Outcome, error) {
		o, err := l.run(ctx, to, src, length)
		put = o.Tally
		return o, err
	})
	if err != nil {
		return nil, err
	}
	if !l.aws {
		_, err := readBack(ctx, to, put)
		return []sample{stored}, err
	}
	read, err := t.account(ctx, getRecords, func() (harness.Outcome, error) { return readBack(ctx, to, put) })
	if err != nil {
		return []sample{stored}, err
	}
	return []sample{stored, read}, nil
}

// account makes a sample of what do does, with all that the servers take for it until
// they have nothing left to write.
func (t *turn) account(ctx context.Context, l load, do func() (harness.Outcome, error)) (sample, error) {
	before, logBefore, err := t.usage(ctx)
	if err != nil {
		return sample{}, err
	}
	own, errBefore := harness.OwnUsage()
	o, err := do()
	ownAfter, errAfter := harness.OwnUsage()
	if err := errors.Join(err, errBefore, errAfter); err != nil {
		return sample{}, err
	}
	if err := t.settle(ctx); err != nil {
		return sample{}, err
	}
	after, logAfter, err := t.usage(ctx)
	taken, used := newSample(o, l, t.name, t.round), after.Since(before)
	taken.LoadCPU = ownAfter.Since(own).CPU.Seconds()
	taken.CPU, taken.Written = used.CPU.Seconds(), used.Written+logAfter.unflushed-logBefore.unflushed
	if entries := logAfter.entries - logBefore.entries; entries > 0 {
		taken.Entry = int((logAfter.bytes - logBefore.bytes) / entries)
	}
	return taken, err
}

func (t *turn) usage(ctx context.Context) (used harness.Usage, log logCounts, err error) {
	used, err = t.servers.Usage()
	if counter, ok := t.system.(logCounter); ok && err == nil {
		log, err = counter.logCounts(ctx)
	}
	return used, log, err
}

const (
	quietFor     = 500 * time.Millisecond
	quietBytes   = 256 << 10
	quietTimeout = 20 * time.Second
)

// settle waits until the servers write nothing more, so that the next load does not pay for this one.
func (t *turn) settle(ctx context.Context) error {
	before, err := t.servers.Usage()
	for begun := time.Now(); err == nil && time.Since(begun) < quietTimeout; {
		if err := retry.Wait(ctx, quietFor); err != nil {
			return err
		}
		var now harness.Usage
		if now, err = t.servers.Usage(); now.Since(before).Written < quietBytes {
			break
		}
		before = now
	}
	return err
}

func newSample(o harness.Outcome, l load, system string, round int) sample {
	s := sample{Load: l.name, System: system, Round: round, Records: o.Records, Bytes: o.Bytes, Seconds: o.Took.Seconds()}
	if len(o.Latencies) > 0 {
		s.P50, s.P99 = o.Latencies.At(0.5).Seconds(), o.Latencies.At(0.99).Seconds()
	}
	return s
}
