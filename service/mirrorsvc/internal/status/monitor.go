package status

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
)

const monitorInterval = 5 * time.Second

// observation is the last status of a mirror that this node plans for. It is not modified.
type observation struct {
	mirror  *runnelv1.Mirror
	at      time.Time
	problem string // that a retry may cure
	since   time.Time
}

// Monitor keeps the metrics, the alarm and the marks of a mirror current until ctx ends.
func (b *Board) Monitor(ctx context.Context, mirrorID string) {
	defer b.locked(func() { delete(b.observed, mirrorID) })
	var last observation
	for ; ctx.Err() == nil; retry.Sleep(ctx, monitorInterval) {
		if m := b.store.Known(mirrorID); m != nil {
			last = b.observe(ctx, m, last)
			b.locked(func() { b.observed[mirrorID] = last })
		}
	}
}

func (b *Board) observe(ctx context.Context, m *definition.Mirror, last observation) observation {
	ctx, cancel := context.WithTimeout(ctx, 2*monitorInterval)
	defer cancel()
	v, err := b.view(ctx, m)
	if err != nil {
		return last
	}
	now := observation{mirror: v.mirror(ctx), at: time.Now(), problem: v.Plan.Problem, since: last.since}
	marks := definition.Marks{}
	for i, s := range now.mirror.GetStreams() {
		id := m.Streams[i].Copy
		if marks[id] = v.marks[id]; id != 0 && len(s.GetShards()) > 0 && !m.PhaseOf(&m.Streams[i]).Committed() {
			marks[id] = v.nowMs - s.GetProgress().GetLagMs()
		}
		if s.Shards = nil; now.problem == "" && s.GetProblem() != "" && s.GetState() != stopped && !left(s) {
			now.problem = "stream " + s.GetName() + ": " + s.GetProblem()
		}
	}
	if ctx.Err() != nil {
		return last
	}
	if !maps.Equal(marks, v.marks) {
		_ = b.store.SetMarks(ctx, m, marks) // older marks only overstate the lag
	}
	if last.problem == "" && now.problem != "" {
		now.since = now.at
		b.env.Logger.Warn("a mirror is failing; will retry", "mirror", m.Name, "error", now.problem)
	}
	return now
}

func (b *Board) observations() (all []observation) {
	b.locked(func() { all = slices.Collect(maps.Values(b.observed)) })
	return all
}

// sample is one stream of an observation.
type sample struct {
	*runnelv1.MirrorStream
	overdue time.Duration // by which the next observation is late
}

// Metrics returns the metrics of the mirrors that this node plans for.
func (b *Board) Metrics() prometheus.Collector {
	labels := []string{"mirror", "stream"}
	in := func(state runnelv1.MirrorState) func(sample) float64 {
		return func(s sample) float64 { return metric.Bool(s.GetState() == state) }
	}
	return &metric.Collector[sample]{
		Metrics: []metric.Scraped[sample]{
			metric.Gauge("runnel_mirror_lag_seconds", "The copy has every record that is older than this.", labels,
				func(s sample) float64 { return float64(s.GetProgress().GetLagMs())/1000 + s.overdue.Seconds() }),
			metric.Gauge("runnel_mirror_lag_records", "Records that the copy lacks; NaN if that is unknown.", labels, sample.lagRecords),
			metric.Gauge("runnel_mirror_paused", "1 if the mirror is paused.", labels, in(runnelv1.MirrorState_MIRROR_STATE_PAUSED)),
			metric.Gauge("runnel_mirror_stopped", "1 if copying cannot continue without an operator.", labels, in(stopped)),
			metric.Gauge("runnel_mirror_gaps", "Unacknowledged ranges that expired before they were copied.", labels, sample.gaps),
		},
		Items: func(yield func(sample, ...string)) {
			for _, o := range b.observations() {
				for _, s := range o.mirror.GetStreams() {
					if !left(s) {
						yield(sample{s, max(0, time.Since(o.at)-2*monitorInterval)}, o.mirror.GetName(), s.GetLocalName())
					}
				}
			}
		},
	}
}

func (s sample) lagRecords() float64 {
	if n := s.GetProgress().GetLagRecords(); n >= 0 {
		return float64(n)
	}
	return math.NaN()
}

func (s sample) gaps() (n float64) {
	for _, g := range s.GetGaps() {
		n += metric.Bool(!g.GetAcknowledged())
	}
	return n
}
