package deliverysvc

import (
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/api/awsapi/firehose"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/stream"
)

// registerEngineMetrics exports the state of this node's delivery streams under Firehose's metric
// names, spelled as CloudWatch exporters for Prometheus spell them. lags returns the lag of consumer
// groups in the shards that this node leads.
func registerEngineMetrics(reg prometheus.Registerer, status func() []delivery.Status, lags func() []broker.GroupLag) {
	reg.MustRegister(&engineMetrics{status: status, lags: lags, to: make(map[string][]metric.Scraped[*delivery.Status])})
}

// engineMetrics is an unchecked collector: the names of its metrics depend on the kinds of
// destination that are in use.
type engineMetrics struct {
	status func() []delivery.Status
	lags   func() []broker.GroupLag

	mu sync.Mutex
	to map[string][]metric.Scraped[*delivery.Status] // by kind
}

var (
	deliveryLabels = []string{"delivery_stream_name"}
	ofDeliveries   = []metric.Scraped[*delivery.Status]{
		metric.Counter("runnel_delivery_records_total", "Records delivered.", deliveryLabels, func(s *delivery.Status) float64 { return float64(s.Records) }),
		metric.Counter("runnel_delivery_bytes_total", "Bytes delivered, before compression.", deliveryLabels, func(s *delivery.Status) float64 { return float64(s.Bytes) }),
		metric.Counter("runnel_delivery_batches_total", "Batches delivered.", deliveryLabels, func(s *delivery.Status) float64 { return float64(s.Batches) }),
		metric.Counter("runnel_delivery_attempts_total", "Attempts to deliver a batch.", deliveryLabels, func(s *delivery.Status) float64 { return float64(s.Attempts) }),
		metric.Gauge("runnel_delivery_oldest_seconds", "Age in seconds of the oldest record that has been read but not delivered.", deliveryLabels, secondsWaiting),
		metric.Counter("runnel_delivery_gaps_total", "Number of times records expired before they were delivered.", deliveryLabels, func(s *delivery.Status) float64 { return float64(s.Gaps) }),
		metric.Gauge("runnel_delivery_shards", "Shards that this node delivers.", deliveryLabels, func(s *delivery.Status) float64 { return float64(s.Shards) }),
		metric.Gauge("runnel_delivery_paused", "1 if delivery is paused on this node, otherwise 0.", deliveryLabels, func(s *delivery.Status) float64 { return metric.Bool(s.Paused != "") }),
	}
	lastSuccess   = prometheus.NewDesc("runnel_delivery_last_success_timestamp_seconds", "Time at which this node last delivered a batch, in Unix seconds.", deliveryLabels, nil)
	failedRecords = prometheus.NewDesc("runnel_delivery_failed_records_total", "Records dead-lettered to the error output, by error code.", []string{"delivery_stream_name", "error_code"}, nil)
)

// Describe implements prometheus.Collector.
func (d *engineMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (d *engineMetrics) Collect(to chan<- prometheus.Metric) {
	all := d.status()
	var behind map[string]int64
	if slices.ContainsFunc(all, func(s delivery.Status) bool { return s.Flows.Read != nil }) {
		behind = d.behind()
	}
	for _, s := range all {
		collectFlows(to, &s)
		if ms, here := behind[stream.DeliveryGroup(s.Stream, s.ID)]; here && s.Flows.Read != nil {
			to <- prometheus.MustNewConstMetric(millisBehind, prometheus.GaugeValue, float64(ms), s.Stream)
		}
		for _, n := range slices.Concat(d.numbers(s.To), ofDeliveries) {
			to <- prometheus.MustNewConstMetric(n.Desc, n.Kind, n.Value(&s), s.Stream)
		}
		if !s.LastSuccess.IsZero() {
			to <- prometheus.MustNewConstMetric(lastSuccess, prometheus.GaugeValue, float64(s.LastSuccess.UnixMilli())/1000, s.Stream)
		}
		for code, records := range s.Failed {
			to <- prometheus.MustNewConstMetric(failedRecords, prometheus.CounterValue, float64(records), s.Stream, code)
		}
	}
}

func (d *engineMetrics) numbers(kind string) []metric.Scraped[*delivery.Status] {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.to[kind] == nil {
		d.to[kind] = deliveredTo("aws_firehose_delivery_to_" + kind + "_")
	}
	return d.to[kind]
}

func deliveredTo(kind string) []metric.Scraped[*delivery.Status] {
	labels := deliveryLabels
	return []metric.Scraped[*delivery.Status]{
		metric.Counter(kind+"bytes_total", "Bytes delivered, before compression.", labels, func(s *delivery.Status) float64 { return float64(s.Bytes) }),
		metric.Counter(kind+"records_total", "Records delivered.", labels, func(s *delivery.Status) float64 { return float64(s.Records) }),
		metric.Counter(kind+"object_count_total", "Batches delivered. For a bucket, this is the number of objects.", labels, func(s *delivery.Status) float64 { return float64(s.Batches) }),
		metric.Counter(kind+"attempts_total", "Attempts to deliver a batch.", labels, func(s *delivery.Status) float64 { return float64(s.Attempts) }),
		metric.Gauge(kind+"success", "Fraction of delivery attempts that succeeded.", labels, func(s *delivery.Status) float64 {
			return float64(s.Batches) / max(float64(s.Attempts), 1)
		}),
		metric.Gauge(kind+"data_freshness", "Age in seconds of the oldest record that has been read but not delivered.", labels, secondsWaiting),
	}
}

func secondsWaiting(s *delivery.Status) float64 {
	if s.Oldest.IsZero() {
		return 0
	}
	return max(time.Since(s.Oldest).Seconds(), 0)
}

// tally keeps counts for each delivery stream, and forgets those that were deleted. It is safe for concurrent use.
type tally[C any] struct {
	exists func(delivery string) bool

	mu     sync.Mutex
	counts map[string]*C
}

// newTally registers the metrics. exists reports whether a delivery stream still exists.
func newTally[C any](reg prometheus.Registerer, exists func(delivery string) bool, metrics ...metric.Scraped[*C]) *tally[C] {
	t := &tally[C]{exists: exists, counts: map[string]*C{}}
	reg.MustRegister(&metric.Collector[*C]{Metrics: metrics, Items: t.each})
	return t
}

func (t *tally[C]) update(name string, change func(*C)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts[name] == nil {
		if !t.exists(name) {
			return
		}
		t.counts[name] = new(C)
	}
	change(t.counts[name])
}

func (t *tally[C]) each(yield func(*C, ...string)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, c := range t.counts {
		if !t.exists(name) {
			delete(t.counts, name)
			continue
		}
		yield(c, name)
	}
}

// putMetrics counts what is put into delivery streams.
type putMetrics struct{ *tally[putCounts] }

type putCounts struct{ requests, records, bytes, throttled uint64 }

func newPutMetrics(reg prometheus.Registerer, exists func(delivery string) bool) putMetrics {
	labels := deliveryLabels
	return putMetrics{newTally(reg, exists,
		metric.Counter("aws_firehose_incoming_put_requests_total", "Put requests to the delivery stream.", labels, func(c *putCounts) float64 { return float64(c.requests) }),
		metric.Counter("aws_firehose_incoming_records_total", "Records put into the delivery stream.", labels, func(c *putCounts) float64 { return float64(c.records) }),
		metric.Counter("aws_firehose_incoming_bytes_total", "Bytes put into the delivery stream.", labels, func(c *putCounts) float64 { return float64(c.bytes) }),
		metric.Counter("aws_firehose_throttled_records_total", "Records rejected with a retryable error.", labels, func(c *putCounts) float64 { return float64(c.throttled) }),
	)}
}

// count records one put request.
func (f putMetrics) count(u firehose.Usage) {
	f.update(u.Stream, func(c *putCounts) {
		c.requests++
		c.records += uint64(u.Records)
		c.bytes += uint64(u.Bytes)
		c.throttled += uint64(u.Throttled)
	})
}
