package dispatch

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
)

const (
	scrapeTimeout     = 3 * time.Second
	scrapeConcurrency = 8
)

// Collector returns the metrics of the queues whose partitions this node leads. That includes queues
// without consumers, whose backlog matters most.
func (m *Manager) Collector() prometheus.Collector {
	labels := []string{"queue"}
	gauge := func(name, help string, value func(*Stats) float64) metric.Scraped[*Stats] {
		return metric.Gauge("runnel_queue_"+name, help, labels, value)
	}
	total := func(name, help string, value func(*Stats) uint64) metric.Scraped[*Stats] {
		return metric.Counter("runnel_queue_"+name+"_records_total", help, labels, func(s *Stats) float64 { return float64(value(s)) })
	}
	return &metric.Collector[*Stats]{Items: m.eachStats, Metrics: []metric.Scraped[*Stats]{
		gauge("backlog_records", "Records that can be received; an upper bound.", func(s *Stats) float64 { return float64(s.Backlog) }),
		gauge("backlog_age_seconds", "Age of the oldest record that has never been received.", func(s *Stats) float64 { return float64(s.OldestAgeMs) / 1000 }),
		gauge("in_flight_records", "Records whose visibility timeout is running.", func(s *Stats) float64 { return float64(s.InFlight) }),
		gauge("dead_records", "Dead letters.", func(s *Stats) float64 { return float64(s.Dead) }),
		gauge("degraded", "1 if a shard cannot be read or counted.", func(s *Stats) float64 { return float64(min(len(s.Problem), 1)) }),
		total("received", "Deliveries, including repeated ones.", func(s *Stats) uint64 { return s.Received }),
		total("redelivered", "Deliveries of records that were received before.", func(s *Stats) uint64 { return s.Redelivered }),
		total("acknowledged", "Records that were acknowledged.", func(s *Stats) uint64 { return s.Acknowledged }),
		total("dead_lettered", "Records that became dead letters.", func(s *Stats) uint64 { return s.DeadLettered }),
		total("restored", "Dead letters that were restored.", func(s *Stats) uint64 { return s.Restored }),
		total("discarded", "Dead letters that were acknowledged.", func(s *Stats) uint64 { return s.Discarded }),
		total("expired", "Received records that retention removed before they were acknowledged.", func(s *Stats) uint64 { return s.Expired }),
	}}
}

func (m *Manager) eachStats(yield func(*Stats, ...string)) {
	ctx, cancel := context.WithTimeout(m.ctx, scrapeTimeout)
	defer cancel()
	queues := m.cfg.List()
	all := make([]*Stats, len(queues))
	var calls errgroup.Group
	calls.SetLimit(scrapeConcurrency)
	for i, q := range queues {
		if q.Name != "" && m.held(q) == nil && (m.leads(ledger.Keys(q.ID)) || !m.cfg.KV.InUse() && m.Owner.OwnsMetadata()) {
			calls.Go(supervise.ErrFunc(ctx, func() error {
				stats, err := m.Stats(ctx, q)
				if err == nil {
					all[i] = &stats
				}
				return err
			}))
		}
	}
	if err := calls.Wait(); err != nil {
		m.cfg.Logger.Debug("the metrics omit a queue", "error", err)
	}
	for i, stats := range all {
		if stats != nil {
			yield(stats, queues[i].Name)
		}
	}
}
