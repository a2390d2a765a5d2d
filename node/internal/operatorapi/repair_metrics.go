package operatorapi

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/metric"
)

func repairMetrics(stats func() damage.Stats) prometheus.Collector {
	return metric.Of(stats,
		metric.Counter("runnel_scrub_bytes_total", "Bytes that the scrubber and verifications have checked.", nil,
			func(s damage.Stats) float64 { return float64(s.ScrubbedBytes) }),
		metric.Gauge("runnel_scrub_last_pass_timestamp_seconds", "Unix time at which the scrubber last finished a pass, or 0.", nil,
			func(s damage.Stats) float64 { return float64(s.LastPassMs) / 1000 }),
		metric.Counter("runnel_repairs_total", "Damaged values, tables, files and replicas that this node has repaired.", nil,
			func(s damage.Stats) float64 { return float64(s.Repairs) }),
		metric.Counter("runnel_repair_fetched_bytes_total", "Bytes fetched to repair values and tables.", nil,
			func(s damage.Stats) float64 { return float64(s.FetchedBytes) }),
	)
}
