package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

// behind is told by the consumer groups of delivery streams, delivery.NAME.ID.
const behind = `label_replace(max by (consumer_group) (runnel_consumer_group_lag_seconds{consumer_group=~"delivery[.].+"}), ` +
	`"delivery_stream_name", "$1", "consumer_group", "delivery[.](.+)[.].+")`

var deliveries = board{"runnel-delivery", "Runnel: delivery", []row{
	{"Freshness", []graph{
		{
			"Lag", units.Seconds, "Age of the oldest undelivered record. A sawtooth up to the buffer interval is normal. Above that, get the last error from `runnel delivery status` and fix the destination before records expire.",
			[]line{{behind, "{{delivery_stream_name}}"}},
		},
		{
			"Age of the oldest buffered record", units.Seconds, "Covers records that a node has read but not delivered. Above the buffer interval, the destination is slow or is rejecting batches, which are retried.",
			[]line{{`max by (delivery_stream_name) (runnel_delivery_oldest_seconds)`, "{{delivery_stream_name}}"}},
		},
		{
			"Time since the last delivery", units.Seconds, "Grows while the stream is idle. If lag grows too, delivery is failing: see `runnel delivery status`. A delivery stream appears here after its first delivery.",
			[]line{{`time() - max by (delivery_stream_name) (runnel_delivery_last_success_timestamp_seconds)`, "{{delivery_stream_name}}"}},
		},
	}},
	{"Delivered", []graph{
		{
			"Records", units.RecordsPerSecond, "Bursts are normal as buffers fill. If this stays below the incoming rate, add shards to deliver more in parallel.",
			[]line{{`sum by (delivery_stream_name) (rate(runnel_delivery_records_total[1m]))`, "{{delivery_stream_name}}"}},
		},
		{
			"Bytes", units.BytesPerSecondSI, "Measured before compression.",
			[]line{{`sum by (delivery_stream_name) (rate(runnel_delivery_bytes_total[1m]))`, "{{delivery_stream_name}}"}},
		},
		{
			"Average batch size", units.BytesIEC, "Small objects are expensive to query. Increase the buffer size or interval with `runnel delivery update`.",
			[]line{{
				`sum by (delivery_stream_name) (rate(runnel_delivery_bytes_total[5m])) / sum by (delivery_stream_name) (rate(runnel_delivery_batches_total[5m]))`, "{{delivery_stream_name}}",
			}},
		},
	}},
	{"Errors", []graph{
		{
			"Dead-lettered records by error code", units.RecordsPerSecond, "These records are kept in the error output with the reason. `runnel delivery status` shows the latest. Fix the cause, then run `runnel delivery retry`.",
			[]line{{`sum by (delivery_stream_name, error_code) (rate(runnel_delivery_failed_records_total[1m]))`, "{{delivery_stream_name}} {{error_code}}"}},
		},
		{
			"Failed attempts", units.OpsPerSecond, "Failed attempts are retried. If they continue for minutes, the destination is down, is full or rejects the credentials.",
			[]line{{
				`clamp_min(sum by (delivery_stream_name) (rate(runnel_delivery_attempts_total[1m]) - rate(runnel_delivery_batches_total[1m])), 0)`, "{{delivery_stream_name}}",
			}},
		},
		{
			"Data loss events in 5 minutes", units.Short, "Above zero, records expired before they were delivered. Increase the source stream's retention, then fix the destination.",
			[]line{{`sum by (delivery_stream_name) (increase(runnel_delivery_gaps_total[5m]))`, "{{delivery_stream_name}}"}},
		},
	}},
	{"Direct PUT", []graph{
		{
			"Incoming records", units.RecordsPerSecond, "If this drops to zero while producers are running, check the failed requests on the streams dashboard.",
			[]line{{`sum by (delivery_stream_name) (rate(aws_firehose_incoming_records_total[1m]))`, "{{delivery_stream_name}}"}},
		},
		{
			"Incoming bytes", units.BytesPerSecondSI, "If this stays above the delivered rate, the delivery stream is falling behind.",
			[]line{{`sum by (delivery_stream_name) (rate(aws_firehose_incoming_bytes_total[1m]))`, "{{delivery_stream_name}}"}},
		},
		{
			"Throttled records", units.RecordsPerSecond, "A quota or the cluster is throttling producers, which must retry. If it persists, check the cluster dashboard.",
			[]line{{`sum by (delivery_stream_name) (rate(aws_firehose_throttled_records_total[1m]))`, "{{delivery_stream_name}}"}},
		},
	}},
}}
