package capsapi

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/broker"
)

func expiredBytesMetric(b *broker.Broker) prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "runnel_cap_expired_bytes_total", Help: "Stored bytes that caps expired early in groups that this node led.",
	}, func() float64 { return float64(b.Caps().ExpiredBytes()) })
}
