package metricsvc

import (
	"github.com/runnel-io/runnel/api/awsapi/firehose"
	"github.com/runnel-io/runnel/api/awsapi/kinesis"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/stream"
)

// record runs on the goroutines of puts and of other services, which its panic must not reach.
func (r *Recorder) record(add func()) {
	if r.monitor.Enabled() {
		r.monitor.Do(add)
	}
}

// StreamPut records a put to a stream.
func (r *Recorder) StreamPut(name string, records []stream.PutRecord, results []stream.PutResult, err error) {
	r.record(func() { r.Meter.StreamPut(name, records, results, err) })
}

// KinesisCall records a call of the Kinesis API.
func (r *Recorder) KinesisCall(u kinesis.Usage) { r.record(func() { r.Meter.KinesisCall(u) }) }

// DeliveryPut records a put to a delivery stream.
func (r *Recorder) DeliveryPut(u firehose.Usage) { r.record(func() { r.Meter.DeliveryPut(u) }) }

// DeliveryEvent records an event of the delivery engine.
func (r *Recorder) DeliveryEvent(e delivery.Event) { r.record(func() { r.Meter.DeliveryEvent(e) }) }

// ApplicationFlow records the input or output of a SQL application.
func (r *Recorder) ApplicationFlow(u SQLFlow) { r.record(func() { r.Meter.ApplicationFlow(u) }) }
