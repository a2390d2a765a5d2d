package observe

import (
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/api/awsapi/firehose"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/stream"
)

// RegisterDelivery tells how the delivery streams do on this node, under the names that the
// metrics of Firehose have, in the spelling of the exporters for Prometheus.
//
// lags are those of consumer groups, in the shards that this node leads.
func RegisterDelivery(reg prometheus.Registerer, status func() []delivery.Status, lags func() []broker.GroupLag) {
	reg.MustRegister(&deliveries{status: status, lags: lags, to: make(map[string][]scraped[*delivery.Status])})
}

// deliveries collects the numbers of delivery streams, whose names follow from the kind of the
// destination. It describes none: which kinds there are is seen when there is one.
type deliveries struct {
	status func() []delivery.Status
	lags   func() []broker.GroupLag

	mu sync.Mutex
	to map[string][]scraped[*delivery.Status] // by kind
}

var (
	deliveryLabels = []string{"delivery_stream_name"}
	ofDeliveries   = []scraped[*delivery.Status]{
		counter("runnel_delivery_records_total", "Records delivered.", deliveryLabels, func(s *delivery.Status) float64 { return float64(s.Records) }),
		counter("runnel_delivery_bytes_total", "Bytes delivered, before compression.", deliveryLabels, func(s *delivery.Status) float64 { return float64(s.Bytes) }),
		counter("runnel_delivery_batches_total", "Batches delivered.", deliveryLabels, func(s *delivery.Status) float64 { return float64(s.Batches) }),
		counter("runnel_delivery_attempts_total", "Attempts to deliver a batch.", deliveryLabels, func(s *delivery.Status) float64 { return float64(s.Attempts) }),
		gauge("runnel_delivery_oldest_seconds", "Age in seconds of the oldest record that has been read but not delivered.", deliveryLabels, secondsWaiting),
		counter("runnel_delivery_gaps_total", "Number of times records expired before they were delivered.", deliveryLabels, func(s *delivery.Status) float64 { return float64(s.Gaps) }),
		gauge("runnel_delivery_shards", "Shards that this node delivers.", deliveryLabels, func(s *delivery.Status) float64 { return float64(s.Shards) }),
		gauge("runnel_delivery_paused", "1 if delivery is paused on this node, otherwise 0.", deliveryLabels, isPaused),
	}
	lastSuccess   = prometheus.NewDesc("runnel_delivery_last_success_timestamp_seconds", "Time at which this node last delivered a batch, in Unix seconds.", deliveryLabels, nil)
	failedRecords = prometheus.NewDesc("runnel_delivery_failed_records_total", "Records dead-lettered to the error output, by error code.", []string{"delivery_stream_name", "error_code"}, nil)
)

// Describe implements prometheus.Collector.
func (d *deliveries) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (d *deliveries) Collect(to chan<- prometheus.Metric) {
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
			to <- prometheus.MustNewConstMetric(n.desc, n.kind, n.value(&s), s.Stream)
		}
		if !s.LastSuccess.IsZero() {
			to <- prometheus.MustNewConstMetric(lastSuccess, prometheus.GaugeValue, float64(s.LastSuccess.UnixMilli())/1000, s.Stream)
		}
		for code, records := range s.Failed {
			to <- prometheus.MustNewConstMetric(failedRecords, prometheus.CounterValue, float64(records), s.Stream, code)
		}
	}
}

func (d *deliveries) numbers(kind string) []scraped[*delivery.Status] {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.to[kind] == nil {
		d.to[kind] = deliveredTo("aws_firehose_delivery_to_" + kind + "_")
	}
	return d.to[kind]
}

func deliveredTo(kind string) []scraped[*delivery.Status] {
	labels := deliveryLabels
	return []scraped[*delivery.Status]{
		counter(kind+"bytes_total", "Bytes delivered, before compression.", labels, func(s *delivery.Status) float64 { return float64(s.Bytes) }),
		counter(kind+"records_total", "Records delivered.", labels, func(s *delivery.Status) float64 { return float64(s.Records) }),
		counter(kind+"object_count_total", "Batches delivered. For a bucket, this is the number of objects.", labels, func(s *delivery.Status) float64 { return float64(s.Batches) }),
		counter(kind+"attempts_total", "Attempts to deliver a batch.", labels, func(s *delivery.Status) float64 { return float64(s.Attempts) }),
		gauge(kind+"success", "Fraction of delivery attempts that succeeded.", labels, func(s *delivery.Status) float64 {
			return float64(s.Batches) / max(float64(s.Attempts), 1)
		}),
		gauge(kind+"data_freshness", "Age in seconds of the oldest record that has been read but not delivered.", labels, secondsWaiting),
	}
}

func isPaused(s *delivery.Status) float64 {
	if s.Paused != "" {
		return 1
	}
	return 0
}

func secondsWaiting(s *delivery.Status) float64 {
	if s.Oldest.IsZero() {
		return 0
	}
	return max(time.Since(s.Oldest).Seconds(), 0)
}

// Firehose counts what is put into delivery streams.
type Firehose struct {
	exists func(delivery string) bool

	mu  sync.Mutex
	put map[string]*putCounts
}

type putCounts struct{ requests, records, bytes, throttled uint64 }

// NewFirehose registers the metrics. exists tells whether there is still a delivery stream of that name.
func NewFirehose(reg prometheus.Registerer, exists func(delivery string) bool) *Firehose {
	f := &Firehose{exists: exists, put: make(map[string]*putCounts)}
	labels := []string{"delivery_stream_name"}
	reg.MustRegister(&source[*putCounts]{
		numbers: []scraped[*putCounts]{
			counter("aws_firehose_incoming_put_requests_total", "Put requests to the delivery stream.", labels, func(c *putCounts) float64 { return float64(c.requests) }),
			counter("aws_firehose_incoming_records_total", "Records put into the delivery stream.", labels, func(c *putCounts) float64 { return float64(c.records) }),
			counter("aws_firehose_incoming_bytes_total", "Bytes put into the delivery stream.", labels, func(c *putCounts) float64 { return float64(c.bytes) }),
			counter("aws_firehose_throttled_records_total", "Records rejected with a retryable error.", labels, func(c *putCounts) float64 { return float64(c.throttled) }),
		},
		things: f.each,
	})
	return f
}

// Used is for the operations of the API. Any goroutine may call it.
func (f *Firehose) Used(u firehose.Usage) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.put[u.Stream]
	if c == nil {
		if !f.exists(u.Stream) {
			return
		}
		c = &putCounts{}
		f.put[u.Stream] = c
	}
	c.requests++
	c.records += uint64(u.Records)
	c.bytes += uint64(u.Bytes)
	c.throttled += uint64(u.Throttled)
}

func (f *Firehose) each(yield func(*putCounts, ...string)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, c := range f.put {
		if !f.exists(name) {
			delete(f.put, name)
			continue
		}
		yield(c, name)
	}
}
