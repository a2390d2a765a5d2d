package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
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
	sayf    func(string, ...any)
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
	r.sayf("round %d: %s: started", round, c.name)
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
			return samples, errors.Join(fmt.Errorf("%s: %w", l.name, err), s.stop())
		}
		r.report(taken)
		samples = append(samples, taken...)
	}
	if err := s.stop(); err != nil {
		return samples, err
	}
	if c.name == runnelThree {
		bare, err := r.limits(ctx, dir, samples)
		r.report(bare)
		return append(samples, bare...), err
	}
	return samples, nil
}

func (r *rounds) report(samples []sample) {
	for _, s := range samples {
		r.sayf("round %d: %s: %s: %.1f MB/s", s.Round, s.System, s.Load, s.rate()/1e6)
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
			bare := o.sample(l, bareLoop, s.Round)
			bare.Entry = s.Entry
			samples = append(samples, bare)
		}
	}
	return samples, nil
}

// turn is a system while it runs.
type turn struct {
	contender
	servers *servers
	round   int
	dir     string // holds the servers' data
}

// take measures a load, and then reading back what it put, each time with a new topic.
func (t *turn) take(ctx context.Context, l load, warm, length time.Duration) ([]sample, error) {
	src := newSource(l.size)
	if l.files {
		src = newWords(l.size)
	}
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
		err = t.servers.settle(ctx)
	}
	return taken, err
}

// measure fails if anything that was acknowledged is not there.
func (t *turn) measure(ctx context.Context, l load, to topic, src *source, length time.Duration) ([]sample, error) {
	var put tally
	stored, err := t.account(ctx, l, func() (outcome, error) {
		o, err := l.run(ctx, to, src, length)
		put = o.put
		return o, err
	})
	if err != nil {
		return nil, err
	}
	if !l.aws {
		_, err := readBack(ctx, to, put)
		return []sample{stored}, err
	}
	read, err := t.account(ctx, getRecords, func() (outcome, error) { return readBack(ctx, to, put) })
	if err != nil {
		return []sample{stored}, err
	}
	return []sample{stored, read}, nil
}

// account makes a sample of what do does, with all that the servers take for it until
// they have nothing left to write.
func (t *turn) account(ctx context.Context, l load, do func() (outcome, error)) (sample, error) {
	before, err := t.servers.account(ctx)
	if err != nil {
		return sample{}, err
	}
	own, err := usageOf(os.Getpid())
	if err != nil {
		return sample{}, err
	}
	o, err := do()
	if err != nil {
		return sample{}, err
	}
	ownAfter, err := usageOf(os.Getpid())
	if err != nil {
		return sample{}, err
	}
	if err := t.servers.settle(ctx); err != nil {
		return sample{}, err
	}
	after, err := t.servers.account(ctx)
	taken := o.sample(l, t.name, t.round)
	taken.LoadCPU = (ownAfter.cpu - own.cpu).Seconds()
	taken.CPU, taken.Written = (after.cpu - before.cpu).Seconds(), after.written-before.written
	if entries := after.entries - before.entries; entries > 0 {
		taken.Entry = int((after.logged - before.logged) / entries)
	}
	return taken, err
}

func (o outcome) sample(l load, system string, round int) sample {
	s := sample{Load: l.name, System: system, Round: round, Records: o.put.records, Bytes: o.put.bytes, Seconds: o.took.Seconds()}
	if n := len(o.waits); n > 0 {
		s.P50, s.P99 = o.waits[n/2].Seconds(), o.waits[n*99/100].Seconds()
	}
	return s
}
