package observe

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	// samplePeriod is how long equal records are counted together.
	samplePeriod = time.Second
	// sampleFirst is how many of them are logged.
	sampleFirst = 20
	// sampleKinds bounds what is counted. More kinds than that in a period are all logged.
	sampleKinds = 1000
)

// clock is what a sampler knows of time.
type clock struct {
	now   func() time.Time
	after func(time.Duration, func())
}

// sampler passes the first records of equal level and message in a period, whatever their
// attributes, and tells at its end how many more there were: a fault that strikes each of
// thousands of calls must neither fill the disk nor hide the others.
type sampler struct {
	slog.Handler
	counts *counts // shared with all handlers that are made of this one
}

type counts struct {
	clock clock
	to    slog.Handler // gets the reports

	mu  sync.Mutex
	now *period // nil if none is under way
}

type period struct {
	ends time.Time
	seen map[kind]int
	over bool // some were left out, so that there will be a report
}

type kind struct {
	level   slog.Level
	message string
}

func newSampler(to slog.Handler, c clock) slog.Handler {
	return &sampler{to, &counts{clock: c, to: to}}
}

// Handle implements slog.Handler.
func (s *sampler) Handle(ctx context.Context, r slog.Record) error {
	if !s.counts.pass(kind{r.Level, r.Message}) {
		return nil
	}
	return s.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (s *sampler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &sampler{s.Handler.WithAttrs(attrs), s.counts}
}

// WithGroup implements slog.Handler.
func (s *sampler) WithGroup(name string) slog.Handler {
	return &sampler{s.Handler.WithGroup(name), s.counts}
}

func (c *counts) pass(k kind) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.clock.now()
	p := c.now
	if p == nil || !now.Before(p.ends) {
		p = &period{ends: now.Add(samplePeriod), seen: make(map[kind]int)}
		c.now = p
	}
	if _, known := p.seen[k]; !known && len(p.seen) >= sampleKinds {
		return true
	}
	p.seen[k]++
	if p.seen[k] <= sampleFirst {
		return true
	}
	if !p.over {
		p.over = true
		c.clock.after(p.ends.Sub(now), func() { c.report(p) })
	}
	return false
}

// report ends a period and tells what was left out in it.
func (c *counts) report(p *period) {
	c.mu.Lock()
	if c.now == p {
		c.now = nil
	}
	c.mu.Unlock() // nobody counts in p any more
	for k, n := range p.seen {
		if n > sampleFirst {
			r := slog.NewRecord(c.clock.now(), k.level, "suppressed repeated log messages", 0)
			r.AddAttrs(slog.String("message", k.message), slog.Int("records", n-sampleFirst))
			_ = c.to.Handle(context.Background(), r) // as slog.Logger does
		}
	}
}
