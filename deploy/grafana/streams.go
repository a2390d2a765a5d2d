package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

// ofStreams leaves out what delivery streams keep their records in.
const ofStreams = `{stream!~".+/firehose/.+"}`

// recordsPut takes the greatest of a shard's replicas, which all count what is put.
const recordsPut = `sum by (stream) (max by (stream, shard) (rate(runnel_shard_in_records_total` + ofStreams + `[1m])))`

// storedBytes adds up the parts that the leaders of a stream's shards report.
const storedBytes = `sum by (stream) (runnel_stream_stored_bytes` + ofStreams + `)`

var streams = board{"runnel-streams", "Runnel: streams", []row{
	{"Writes", []graph{
		{
			"Records written", units.RecordsPerSecond, "If this drops to zero while producers are running, check the failed requests below, then the cluster dashboard.",
			[]line{{recordsPut, "{{stream}}"}},
		},
		{
			"Bytes written", units.BytesPerSecondSI, "Each shard accepts 1 MiB per second. If the stream is near that limit on all shards, run `runnel stream reshard`.",
			[]line{{`sum by (stream) (max by (stream, shard) (rate(runnel_shard_in_bytes_total` + ofStreams + `[1m])))`, "{{stream}}"}},
		},
		{
			"Throttled records", units.RecordsPerSecond, "Producers exceed the shards' write quota and must retry. Add shards with `runnel stream reshard`. If only one shard is hot, use more distinct partition keys.",
			[]line{{`sum by (stream) (rate(runnel_shard_write_throttled_records_total` + ofStreams + `[1m]))`, "{{stream}}"}},
		},
	}},
	{"Hot shards", []graph{
		{
			"Bytes written, top 10 shards", units.BytesPerSecondSI, "If one shard is far above the rest of its stream, a few partition keys carry most records. Use better distributed keys, or split the shard.",
			[]line{{`topk(10, max by (stream, shard) (rate(runnel_shard_in_bytes_total` + ofStreams + `[1m])))`, "{{stream}} {{shard}}"}},
		},
	}},
	{"Storage", []graph{
		{
			"Stored bytes", units.BytesSI, "One copy of the unexpired records, local or tiered. To store less, run `runnel stream update` with a shorter --retention or with --compression small.",
			[]line{{storedBytes, "{{stream}}"}},
		},
		{
			"Compression ratio", units.Short, "Uncompressed bytes for each stored byte. If it stays at 1, check the setting with `runnel stream describe`, and put records in larger batches.",
			[]line{{`sum by (stream) (runnel_stream_uncompressed_bytes` + ofStreams + `) / (` + storedBytes + ` > 0)`, "{{stream}}"}},
		},
	}},
	{"Mirrors", []graph{
		{
			"Mirror lag", units.Seconds, "The period of records that a forced promotion could lose. If it grows, run `runnel mirror status` before it reaches the source's retention.",
			[]line{{`max by (mirror, stream) (runnel_mirror_lag_seconds)`, "{{mirror}} {{stream}}"}},
		},
		{
			"Mirror lag in records", units.Short, "An estimate unless the source is a Runnel. Compare it with the copy rate to see how long catching up will take.",
			[]line{{`max by (mirror, stream) (runnel_mirror_lag_records)`, "{{mirror}} {{stream}}"}},
		},
		{
			"Records copied", units.RecordsPerSecond, "If this stays below the source's write rate, check the network between the sites, or raise the mirror's --read-share.",
			[]line{{`sum by (mirror, stream) (rate(runnel_mirror_copied_records_total[1m]))`, "{{mirror}} {{stream}}"}},
		},
	}},
	{"AWS API", []graph{
		{
			"Requests", units.RequestsPerSecond, "Requests by operation. Many GetRecords calls that return no records mean that consumers poll more often than necessary.",
			[]line{{`sum by (operation) (rate(runnel_aws_requests_total[1m]))`, "{{operation}}"}},
		},
		{
			"Failed requests", units.RequestsPerSecond, "docs/reference/compatibility.md lists the error codes. InternalFailure and ServiceUnavailable are server-side errors: check the cluster dashboard.",
			[]line{{`sum by (operation, code) (rate(runnel_aws_requests_total{code!="OK"}[1m]))`, "{{operation}} {{code}}"}},
		},
		{
			"Request latency, p99", units.Seconds, "Puts wait for a disk sync on a quorum of replicas: check the disks on the cluster dashboard. SubscribeToShard lasts five minutes by design.",
			[]line{{`histogram_quantile(0.99, sum by (operation, le) (rate(runnel_aws_request_seconds_bucket[1m])))`, "{{operation}}"}},
		},
	}},
}}
