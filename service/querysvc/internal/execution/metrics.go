package execution

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/service/querysvc/internal/executor"
)

type metrics struct {
	queued, running                      prometheus.Gauge
	ended                                *prometheus.CounterVec
	rejected, scannedBytes, scannedFiles prometheus.Counter
	duration                             prometheus.Histogram
}

func newMetrics() metrics {
	return metrics{
		queued:       prometheus.NewGauge(prometheus.GaugeOpts{Name: "runnel_query_queued", Help: "Queries that wait for their turn."}),
		running:      prometheus.NewGauge(prometheus.GaugeOpts{Name: "runnel_query_running", Help: "Queries that are running."}),
		ended:        prometheus.NewCounterVec(prometheus.CounterOpts{Name: "runnel_query_ended_total", Help: "Queries that have ended, by final state."}, []string{"state"}),
		rejected:     prometheus.NewCounter(prometheus.CounterOpts{Name: "runnel_query_rejected_total", Help: "Queries rejected because the queue was full."}),
		scannedBytes: prometheus.NewCounter(prometheus.CounterOpts{Name: "runnel_query_scanned_bytes_total", Help: "Size of the files that queries selected."}),
		scannedFiles: prometheus.NewCounter(prometheus.CounterOpts{Name: "runnel_query_scanned_files_total", Help: "Files that queries selected."}),
		duration: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "runnel_query_duration_seconds", Help: "Time from a query's submission to its end.", Buckets: prometheus.ExponentialBuckets(0.05, 4, 9),
		}),
	}
}

func (m *metrics) observe(r *Record, stats executor.Stats) {
	m.endedIn(r.State).Inc()
	m.scannedBytes.Add(float64(stats.ScannedBytes))
	m.scannedFiles.Add(float64(stats.ScannedFiles))
	m.duration.Observe(float64(r.EndedMs-r.SubmittedMs) / 1000)
}

func (m *metrics) endedIn(s State) prometheus.Counter {
	return m.ended.WithLabelValues(strings.ToLower(string(s)))
}

// RegisterMetrics registers the metrics of this node's queries.
func (m *Manager) RegisterMetrics(r prometheus.Registerer) {
	s := &m.metrics
	for _, state := range []State{Succeeded, Failed, Cancelled} {
		s.endedIn(state) // so that the first increase is visible
	}
	r.MustRegister(s.queued, s.running, s.ended, s.rejected, s.scannedBytes, s.scannedFiles, s.duration, prometheus.NewGaugeFunc(
		prometheus.GaugeOpts{Name: "runnel_query_result_bytes", Help: "Disk space of the results that this node holds."},
		func() float64 { return float64(m.cfg.Spool.Used()) }))
}
