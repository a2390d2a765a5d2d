package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

var cluster = board{"runnel-cluster", "Runnel: cluster", []row{
	{"Health", []graph{
		{
			"Nodes up", units.Short, "If a node is missing, check its process, machine and log. A three-node cluster accepts writes with two nodes up.",
			[]line{{`sum(up{job="runnel"})`, "nodes"}},
		},
		{
			"Raft groups without a leader", units.Short, "The shards of these groups reject writes. If this lasts more than a few seconds, find the down nodes with `runnel cluster status` and restore quorum.",
			[]line{{`count(max by (group) (runnel_group_leads) == 0) or vector(0)`, "groups"}},
		},
		{
			"Quarantined replicas", units.Short, "A quarantined replica is corrupt and serves no requests. It is rebuilt automatically; if it stays, run `runnel cluster verify`. Check that node's disk.",
			[]line{{`sum(runnel_group_quarantined)`, "replicas"}},
		},
		{
			"Elections in 5 minutes", units.Short, "Elections are normal when nodes start or stop. Otherwise suspect disk stalls, CPU contention or packet loss. The logs show which node lost leadership and why.",
			[]line{{`max(changes(runnel_group_term[5m]))`, "highest of any group"}},
		},
	}},
	{"Load", []graph{
		{
			"Records written", units.RecordsPerSecond, "Counted on each shard's leader. If one node handles far more than the others, run `runnel cluster balance`.",
			[]line{{`sum by (instance) (rate(runnel_shard_in_records_total[1m]) * on (instance, stream, shard) runnel_shard_leads)`, "{{instance}}"}},
		},
		{
			"Raft groups led", units.Short, "A node that leads no groups has just started, has a full disk or is draining. `runnel cluster balance` spreads leadership.",
			[]line{{`sum by (instance) (runnel_group_leads)`, "{{instance}}"}},
		},
		{
			"Replication lag in log entries", units.Short, "If this grows on one node, the node cannot keep up with writes. Check its sync latency, CPU and network.",
			[]line{{`max by (instance) (max by (group) (runnel_group_last_index) - on (group) group_right () runnel_group_applied_index)`, "{{instance}}"}},
		},
	}},
	{"Disk", []graph{
		{
			"Sync latency, p99", units.Seconds, "Every put waits for a sync. Above tens of milliseconds, the disk is shared with another writer, is failing, or is a network volume at its limit.",
			[]line{{`histogram_quantile(0.99, sum by (instance, le) (rate(runnel_log_sync_seconds_bucket[1m])))`, "{{instance}}"}},
		},
		{
			"Disk writes", units.BytesPerSecondSI, "Total of all nodes. If compactions stay above ten times the log rate, they wear the disk, which is too slow or too full to keep up.",
			[]line{
				{`sum(rate(runnel_store_wal_bytes_total[1m]))`, "log"},
				{`sum(rate(runnel_store_flushed_bytes_total[1m]))`, "flushes"},
				{`sum(rate(runnel_store_compacted_bytes_total[1m]))`, "compactions"},
			},
		},
		{
			"Free space above the reserve", units.BytesIEC, "At zero the node rejects writes. Before then, enlarge the disk, shorten retention, or add a node and run `runnel cluster balance`.",
			[]line{{`runnel_store_spare_bytes`, "{{instance}}"}},
		},
	}},
	{"Tiered storage", []graph{
		{
			"Where records are", units.BytesIEC, "Counts one replica of each group. If the bytes to upload keep growing, the object store is down or slower than the puts.",
			[]line{
				{`sum(max by (group) (runnel_tier_local_bytes))`, "local"},
				{`sum(max by (group) (runnel_tier_pending_bytes))`, "to upload"},
				{`sum(max by (group) (runnel_tier_remote_bytes))`, "uploaded"},
			},
		},
		{
			"Object store traffic", units.BytesPerSecondSI, "Every upload is read back once. If consumers cause far more downloads than that, raise --tier-local-age or --tier-local-size.",
			[]line{
				{`sum(rate(runnel_tier_written_bytes_total[1m]))`, "uploads"},
				{`sum(rate(runnel_tier_read_bytes_total[1m]))`, "downloads"},
			},
		},
		{
			"Object store failures", units.RequestsPerSecond, "Failed operations are retried. If they persist, `runnel cluster status` shows the error. Puts continue until the disk is full.",
			[]line{{`sum by (operation) (rate(runnel_tier_request_failures_total[1m]))`, "{{operation}}"}},
		},
	}},
	{"Process", []graph{
		{
			"Time to certificate expiry", units.Seconds, "Below 14 days, renew with `runnel cert cluster`. Nodes reload the files without a restart. New connections fail once a certificate has expired.",
			[]line{{`min by (instance, setting) (runnel_certificate_expiry_timestamp_seconds) - time()`, "{{instance}} {{setting}}"}},
		},
		{
			"CPU", units.PercentUnit, "100% is one core. At the limit of the machine or container, all requests slow down: add nodes or use larger ones.",
			[]line{{`rate(process_cpu_seconds_total{job="runnel"}[1m])`, "{{instance}}"}},
		},
		{
			"Memory", units.BytesIEC, "Should level off below the container's limit. If it grows for hours, save a heap profile and report a bug.",
			[]line{{`process_resident_memory_bytes{job="runnel"}`, "{{instance}}"}},
		},
		{
			"Goroutines", units.Short, "Tracks the number of shards and connections. If it grows while they do not, report a bug.",
			[]line{{`go_goroutines{job="runnel"}`, "{{instance}}"}},
		},
	}},
}}
