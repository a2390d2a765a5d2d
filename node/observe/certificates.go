package observe

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/lib/metric"
)

// RegisterCertificates tells when the certificates expire that a node uses. expiries are
// by the setting that names the file.
func RegisterCertificates(reg prometheus.Registerer, expiries func() map[string]time.Time) {
	reg.MustRegister(&metric.Collector[time.Time]{
		Metrics: []metric.Scraped[time.Time]{
			metric.Gauge("runnel_certificate_expiry_timestamp_seconds", "Expiry time of the certificate, in Unix seconds.", []string{"setting"},
				func(t time.Time) float64 { return float64(t.Unix()) }),
		},
		Items: func(yield func(time.Time, ...string)) {
			for setting, expires := range expiries() {
				yield(expires, setting)
			}
		},
	})
}
