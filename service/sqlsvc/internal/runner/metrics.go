package runner

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
)

// Collectors returns the metrics of this node's applications.
func (r *Runner) Collectors() []prometheus.Collector {
	labels := []string{"application"}
	counter := func(name, help string, value func(Activity) int64) metric.Scraped[Activity] {
		return metric.Counter(name, help, labels, func(a Activity) float64 { return float64(value(a)) })
	}
	running := metric.OfEach(r.Local, func(a Activity) []string { return []string{r.fullName(a.Key)} },
		counter("runnel_sql_input_records_total", "Source records that a SQL application has read.", func(a Activity) int64 { return a.InputRecords }),
		counter("runnel_sql_input_bytes_total", "Bytes of the source records that a SQL application has read.", func(a Activity) int64 { return a.InputBytes }),
		counter("runnel_sql_output_rows_total", "Rows that a SQL application has produced for its outputs.", func(a Activity) int64 { return a.OutputRows }),
		counter("runnel_sql_error_rows_total", "Rows that a SQL application has sent to error_stream.", func(a Activity) int64 { return a.ErrorRows }),
		counter("runnel_sql_cut_values_total", "Values that a SQL application has cut to the length of a column.", func(a Activity) int64 { return a.Losses.CutValues() }),
		counter("runnel_sql_checkpoints_total", "Checkpoints that a SQL application has committed.", func(a Activity) int64 { return a.Checkpoints }),
		metric.Gauge("runnel_sql_lag_seconds", "How far a SQL application is behind its source.", labels, func(a Activity) float64 { return float64(a.BehindMs) / 1000 }),
		metric.Gauge("runnel_sql_state_bytes", "Memory held by a SQL application's windows and reference table.", labels, func(a Activity) float64 { return float64(a.StateBytes) }),
		metric.Gauge("runnel_sql_state_limit_bytes", "State size at which a SQL application is stopped.", labels, func(a Activity) float64 { return float64(a.StateLimit) }),
		metric.Gauge("runnel_sql_problems", "Problems that keep a SQL application's records from flowing.", labels, func(a Activity) float64 { return float64(len(a.Problems)) }),
	)
	failed := &metric.Collector[float64]{
		Metrics: []metric.Scraped[float64]{
			metric.Gauge("runnel_sql_failed", "1 if a SQL application has stopped by itself, otherwise 0.", labels, func(v float64) float64 { return v }),
		},
		Items: func(yield func(float64, ...string)) {
			for _, a := range r.applications() {
				if r.owner.Owns(checkpoint.Partition(a.ID)) {
					yield(float64(min(len(a.StopReason), 1)), r.fullName(a.Key))
				}
			}
		},
	}
	return []prometheus.Collector{running, failed}
}
