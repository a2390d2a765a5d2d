package operatorapi

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/metric"
)

func sizeMetrics(b *broker.Broker) prometheus.Collector {
	labels := []string{"stream"}
	return metric.OfEach(
		func() []broker.LedSize { return b.Caps().LedSizes(b.Cluster().Context()) },
		func(s broker.LedSize) []string { return []string{s.Stream} },
		metric.Gauge("runnel_stream_stored_bytes", "One copy of the unexpired records in groups that this node leads, local or tiered.", labels,
			func(s broker.LedSize) float64 { return float64(s.Bytes) }),
		metric.Gauge("runnel_stream_uncompressed_bytes", "What runnel_stream_stored_bytes would be without compression.", labels,
			func(s broker.LedSize) float64 { return float64(s.Bytes + s.SavedBytes) }),
	)
}

func expiredBytesMetric(b *broker.Broker) prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "runnel_cap_expired_bytes_total", Help: "Stored bytes that caps expired early in groups that this node led.",
	}, func() float64 { return float64(b.Caps().ExpiredBytes()) })
}
