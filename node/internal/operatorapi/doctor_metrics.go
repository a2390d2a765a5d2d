package operatorapi

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/lib/metric"
)

// conditionMetrics counts a board's conditions. Subjects are not labels, because the admin address
// has no authentication and their number has no limit.
func conditionMetrics(board *health.Board) prometheus.Collector {
	return &metric.Collector[int]{
		Metrics: []metric.Scraped[int]{
			metric.Gauge("runnel_health_conditions", "Conditions that need an operator; runnel cluster status lists them.",
				[]string{"kind"}, func(count int) float64 { return float64(count) }),
		},
		Items: func(yield func(int, ...string)) {
			counts := board.Counts()
			for _, class := range health.Classes {
				yield(counts[class.Kind], string(class.Kind))
			}
		},
	}
}
