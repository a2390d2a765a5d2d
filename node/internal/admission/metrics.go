package admission

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/metric"
)

// RegisterMetrics registers the metrics of a plan and its shares.
func RegisterMetrics(r prometheus.Registerer, plan *memory.Plan) {
	labels := []string{"share"}
	r.MustRegister(metric.OfEach(plan.Usage, func(u memory.Usage) []string { return []string{u.Name} },
		metric.Gauge("runnel_memory_used_bytes", "Memory that a share holds. Shares of a fixed size count as full.", labels,
			func(u memory.Usage) float64 { return float64(u.Used) }),
		metric.Gauge("runnel_memory_min_bytes", "Memory that is reserved for a share.", labels,
			func(u memory.Usage) float64 { return float64(u.Min) }),
		metric.Gauge("runnel_memory_max_bytes", "Memory that a share may hold if the pool is free.", labels,
			func(u memory.Usage) float64 { return float64(u.Max) }),
		metric.Counter("runnel_memory_shortages_total", "Attempts to take memory that found a share full.", labels,
			func(u memory.Usage) float64 { return float64(u.Shortages) }),
	), metric.Of(func() *memory.Plan { return plan },
		metric.Gauge("runnel_memory_limit_bytes", "The node's heap limit: the minimums of all shares plus the pool.", nil,
			func(p *memory.Plan) float64 { return float64(p.Heap()) }),
		metric.Gauge("runnel_memory_pool_bytes", "Memory that shares can borrow beyond their minimums.", nil,
			func(p *memory.Plan) float64 { return float64(p.Pool()) }),
		metric.Gauge("runnel_memory_borrowed_bytes", "The part of the pool that is in use.", nil,
			func(p *memory.Plan) float64 { return float64(p.Borrowed()) }),
	))
}
