package dispatch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/service/queuesvc/internal/feed"
	"github.com/runnel-io/runnel/stream"
)

// Expired describes records that expired before the queue had delivered them.
type Expired = feed.Expired

// Reports of expired records stay in the dispatcher's memory, long enough for every worker to ask.
const (
	expiredKeptFor = time.Minute
	maxExpired     = 10_000
)

// RecentlyExpired returns what the queue's dispatcher has found expired within the last minute, oldest first.
func (m *Manager) RecentlyExpired(ctx context.Context, q Queue) ([]Expired, error) {
	resp, err := m.route(ctx, q, newRequest(opExpired, q, false, nil))
	return resp.expired, err
}

// expiredLog holds the recent reports of a feed. It is safe for concurrent use.
type expiredLog struct {
	mu      sync.Mutex
	reports []Expired
	times   []time.Time
}

func (l *expiredLog) add(e Expired) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reports, l.times = append(l.reports, e), append(l.times, time.Now())
	l.trim()
}

func (l *expiredLog) recent() []Expired {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trim()
	return slices.Clone(l.reports)
}

func (l *expiredLog) trim() {
	for len(l.times) > maxExpired || len(l.times) > 0 && time.Since(l.times[0]) > expiredKeptFor {
		l.reports, l.times = l.reports[1:], l.times[1:]
	}
}

// noteExpired keeps a report for the workers. The log has it even if no worker asks.
func (d *dispatcher) noteExpired(e Expired) {
	d.expired.add(e)
	d.m.cfg.Logger.Warn("records expired before a queue delivered them",
		"queue", d.name, "shard", stream.ShardName(e.Shard), "from", e.From, "next", e.Next, "certain", e.Certain)
}
