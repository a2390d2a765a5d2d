package deliverysvc

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/internal/lib/metric"
)

var millisBehind = prometheus.NewDesc("aws_firehose_kinesis_millis_behind_latest",
	"Age in milliseconds of the oldest undelivered record in the source shards that this node leads.", deliveryLabels, nil)

// flow is a step that some delivery streams have.
type flow struct {
	records, bytes *prometheus.Desc
	of             func(*delivery.Flows) *delivery.Flow
}

func newFlow(name, what string, of func(*delivery.Flows) *delivery.Flow) flow {
	return flow{
		prometheus.NewDesc("aws_firehose_"+name+"_records_total", "Records "+what+".", deliveryLabels, nil),
		prometheus.NewDesc("aws_firehose_"+name+"_bytes_total", "Bytes "+what+".", deliveryLabels, nil), of,
	}
}

var deliveryFlows = []flow{
	newFlow("data_read_from_kinesis_stream", "read from the source", func(f *delivery.Flows) *delivery.Flow { return f.Read }),
	newFlow("backup_to_s3", "backed up", func(f *delivery.Flows) *delivery.Flow { return f.BackedUp }),
	newFlow("succeed_processing", "processed successfully by a function", func(f *delivery.Flows) *delivery.Flow { return f.Transformed }),
	newFlow("succeed_conversion", "converted to Parquet or ORC", func(f *delivery.Flows) *delivery.Flow { return f.Converted }),
	newFlow("failed_conversion", "that could not be converted", func(f *delivery.Flows) *delivery.Flow { return f.Unconverted }),
}

func collectFlows(to chan<- prometheus.Metric, s *delivery.Status) {
	for i := range deliveryFlows {
		step := &deliveryFlows[i]
		if f := step.of(&s.Flows); f != nil {
			to <- prometheus.MustNewConstMetric(step.records, prometheus.CounterValue, float64(f.Records), s.Stream)
			to <- prometheus.MustNewConstMetric(step.bytes, prometheus.CounterValue, float64(f.Bytes), s.Stream)
		}
	}
}

// behind returns the largest lag of each consumer group, in milliseconds.
func (d *engineMetrics) behind() map[string]int64 {
	all := make(map[string]int64)
	for _, l := range d.lags() {
		all[l.Group] = max(all[l.Group], l.Ms)
	}
	return all
}

// functionMetrics counts the invocations of processing functions.
type functionMetrics struct{ *tally[functionCalls] }

type functionCalls struct {
	calls, failed uint64
	took          time.Duration
}

func newFunctionMetrics(reg prometheus.Registerer, exists func(delivery string) bool) functionMetrics {
	type c = *functionCalls
	return functionMetrics{newTally(reg, exists,
		metric.Counter("aws_firehose_execute_processing_calls_total", "Invocations of processing functions.", deliveryLabels, func(c c) float64 { return float64(c.calls) }),
		metric.Counter("aws_firehose_execute_processing_duration_milliseconds_total", "Total duration of processing function invocations, in milliseconds.", deliveryLabels,
			func(c c) float64 { return float64(c.took.Milliseconds()) }),
		metric.Gauge("aws_firehose_execute_processing_success", "Fraction of processing function invocations that succeeded.", deliveryLabels,
			func(c c) float64 { return float64(c.calls-c.failed) / float64(c.calls) }),
	)}
}

// count records one invocation.
func (f functionMetrics) count(delivery string, took time.Duration, err error) {
	f.update(delivery, func(c *functionCalls) {
		c.calls++
		c.took += took
		if err != nil {
			c.failed++
		}
	})
}
