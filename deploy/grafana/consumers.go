package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

// ofOthers leaves out the consumer groups of delivery streams.
const ofOthers = `{consumer_group!~"delivery[.].+"}`

var consumers = board{"runnel-consumers", "Runnel: consumers", []row{
	{"Consumer groups", []graph{
		{
			"Lag", units.Seconds, "Age of the oldest record that the group has not checkpointed. If it grows, the group needs more members or a member is stuck: see `runnel group describe`.",
			[]line{{`max by (stream, consumer_group) (runnel_consumer_group_lag_seconds` + ofOthers + `)`, "{{stream}} {{consumer_group}}"}},
		},
		{
			"Lag in records", units.Short, "An upper bound. Compare it with the write rate to estimate how long catching up will take.",
			[]line{{`sum by (stream, consumer_group) (runnel_consumer_group_lag_records` + ofOthers + `)`, "{{stream}} {{consumer_group}}"}},
		},
		{
			"Members", units.Short, "If there are fewer members than consumer processes, one is hung or cannot reach the cluster. Members in excess of the shard count are idle.",
			[]line{{`sum by (stream, consumer_group) (runnel_consumer_group_members` + ofOthers + `)`, "{{stream}} {{consumer_group}}"}},
		},
		{
			"Rebalances in 5 minutes", units.Short, "Membership and lease changes. Outside deployments and resharding, these mean that members are crashing or losing their connection: check their logs.",
			[]line{{`sum by (stream, consumer_group) (increase(runnel_consumer_group_rebalances_total` + ofOthers + `[5m]))`, "{{stream}} {{consumer_group}}"}},
		},
	}},
	{"Enhanced fan-out", []graph{
		{
			"Lag", units.Milliseconds, "If this grows, the consumer is slower than the producers. Add shards or reduce the work per record.",
			[]line{{`max by (stream_name, consumer_name) (aws_kinesis_subscribe_to_shard_event_millis_behind_latest)`, "{{stream_name}} {{consumer_name}}"}},
		},
		{
			"Records pushed", units.RecordsPerSecond, "Zero while records are being written means that there is no subscription. Check the consumer's log.",
			[]line{{`sum by (stream_name, consumer_name) (rate(aws_kinesis_subscribe_to_shard_event_records_total[1m]))`, "{{stream_name}} {{consumer_name}}"}},
		},
		{
			"Throttled subscriptions", units.RequestsPerSecond, "A consumer can subscribe to a shard once per second. Two processes with the same consumer name take the shard from each other: register one name for each.",
			[]line{{`sum by (stream_name, consumer_name) (rate(aws_kinesis_subscribe_to_shard_rate_exceeded_total[1m]))`, "{{stream_name}} {{consumer_name}}"}},
		},
	}},
	{"All readers", []graph{
		{
			"Iterator age", units.Seconds, "The highest age among each shard's latest read. If it nears the retention period, the consumer will miss records: increase retention first, then fix the consumer.",
			[]line{{`max by (stream) (runnel_shard_iterator_age_seconds` + ofStreams + `)`, "{{stream}}"}},
		},
		{
			"Bytes read", units.BytesPerSecondSI, "Includes enhanced fan-out. A rate far above the write rate suggests that a consumer is rereading the same records.",
			[]line{{`sum by (stream) (rate(runnel_shard_out_bytes_total` + ofStreams + `[1m]))`, "{{stream}}"}},
		},
		{
			"Throttled reads", units.RequestsPerSecond, "Polling consumers share 2 MiB and five calls per second per shard. Use enhanced fan-out or a consumer group, or add shards. With --limit-subscriptions, the delayed reads of gRPC subscriptions count too.",
			[]line{{`sum by (stream) (rate(runnel_shard_read_throttled_calls_total` + ofStreams + `[1m]))`, "{{stream}}"}},
		},
	}},
}}
