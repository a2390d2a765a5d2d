package deliverysvc

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery"
)

func TestDeliveryMetricsAreNamedAfterDestinations(t *testing.T) {
	reg := prometheus.NewPedanticRegistry()
	registerEngineMetrics(reg, func() []delivery.Status {
		return []delivery.Status{
			{Stream: "clicks", To: "http_endpoint", Records: 3, Failed: map[string]uint64{"HttpEndpoint.RequestTimeout": 2}},
			{Stream: "logs", ID: 7, To: "s3", Records: 4, LastSuccess: time.UnixMilli(1500), Flows: delivery.Flows{Read: &delivery.Flow{Records: 5, Bytes: 50}}},
		}
	}, func() []broker.GroupLag {
		return []broker.GroupLag{{Group: "delivery.logs.7", Ms: 20}, {Group: "delivery.logs.7", Ms: 30}, {Group: "delivery.logs.7"}, {Group: "delivery.clicks.0", Ms: 99}}
	})
	want := `
# HELP aws_firehose_delivery_to_http_endpoint_records_total Records delivered.
# TYPE aws_firehose_delivery_to_http_endpoint_records_total counter
aws_firehose_delivery_to_http_endpoint_records_total{delivery_stream_name="clicks"} 3
# HELP aws_firehose_delivery_to_s3_records_total Records delivered.
# TYPE aws_firehose_delivery_to_s3_records_total counter
aws_firehose_delivery_to_s3_records_total{delivery_stream_name="logs"} 4
# HELP aws_firehose_data_read_from_kinesis_stream_bytes_total Bytes read from the source.
# TYPE aws_firehose_data_read_from_kinesis_stream_bytes_total counter
aws_firehose_data_read_from_kinesis_stream_bytes_total{delivery_stream_name="logs"} 50
# HELP aws_firehose_kinesis_millis_behind_latest Age in milliseconds of the oldest undelivered record in the source shards that this node leads.
# TYPE aws_firehose_kinesis_millis_behind_latest gauge
aws_firehose_kinesis_millis_behind_latest{delivery_stream_name="logs"} 30
# HELP runnel_delivery_failed_records_total Records dead-lettered to the error output, by error code.
# TYPE runnel_delivery_failed_records_total counter
runnel_delivery_failed_records_total{delivery_stream_name="clicks",error_code="HttpEndpoint.RequestTimeout"} 2
# HELP runnel_delivery_last_success_timestamp_seconds Time at which this node last delivered a batch, in Unix seconds.
# TYPE runnel_delivery_last_success_timestamp_seconds gauge
runnel_delivery_last_success_timestamp_seconds{delivery_stream_name="logs"} 1.5
# HELP runnel_delivery_records_total Records delivered.
# TYPE runnel_delivery_records_total counter
runnel_delivery_records_total{delivery_stream_name="clicks"} 3
runnel_delivery_records_total{delivery_stream_name="logs"} 4
`
	if err := testutil.GatherAndCompare(reg, strings.NewReader(want),
		"aws_firehose_delivery_to_http_endpoint_records_total", "aws_firehose_delivery_to_s3_records_total", "runnel_delivery_failed_records_total",
		"aws_firehose_data_read_from_kinesis_stream_bytes_total", "aws_firehose_kinesis_millis_behind_latest",
		"runnel_delivery_last_success_timestamp_seconds", "runnel_delivery_records_total"); err != nil {
		t.Error(err)
	}
}

func TestCallsOfFunctions(t *testing.T) {
	reg := prometheus.NewPedanticRegistry()
	f := newFunctionMetrics(reg, func(name string) bool { return name == "clicks" })
	f.count("clicks", 1500*time.Millisecond, nil)
	f.count("clicks", 500*time.Millisecond, errors.New("failed"))
	f.count("gone", time.Second, nil)
	want := `
# HELP aws_firehose_execute_processing_duration_milliseconds_total Total duration of processing function invocations, in milliseconds.
# TYPE aws_firehose_execute_processing_duration_milliseconds_total counter
aws_firehose_execute_processing_duration_milliseconds_total{delivery_stream_name="clicks"} 2000
# HELP aws_firehose_execute_processing_success Fraction of processing function invocations that succeeded.
# TYPE aws_firehose_execute_processing_success gauge
aws_firehose_execute_processing_success{delivery_stream_name="clicks"} 0.5
`
	if err := testutil.GatherAndCompare(reg, strings.NewReader(want),
		"aws_firehose_execute_processing_duration_milliseconds_total", "aws_firehose_execute_processing_success"); err != nil {
		t.Error(err)
	}
}
