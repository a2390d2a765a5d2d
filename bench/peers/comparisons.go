package main

import (
	"path/filepath"
	"time"
)

// contender is a system under the name that it has in tables, with what it is loaded with.
type contender struct {
	name     string
	system   system
	loads    []load
	compiles time.Duration // how long it has to run more than others until it is as fast as it gets
}

const (
	runnelThree = "Runnel, 3 nodes"
	runnelOnce  = "Runnel, 3 nodes, producer" // each record once, as Kafka's idempotent producer
	runnelOne   = "Runnel, 1 node"
	bareLoop    = "bare loop, 3 files" // no contender: it follows Runnel and writes entries as large
	jetStreams  = "JetStream, 3 nodes"
	jetKeeping  = "JetStream, limits retention"
	kafkas      = "Kafka, 3 brokers"
	kinesalites = "kinesalite"
	connect     = "Benthos"
)

var (
	single     = load{name: "single", what: "single puts of 1 KiB, 256 callers", callers: 256, batch: 1, size: 1 << 10}
	batch      = load{name: "batch", what: "1 KiB records through each system's batch API, 16 callers", callers: 16, batch: 500, size: 1 << 10}
	batchJSON  = load{name: "batch-json", what: "JSON events through each system's batch API, 16 callers", callers: 16, batch: 500, events: true}
	large      = load{name: "large", what: "single puts of 64 KiB, 64 callers", callers: 64, batch: 1, size: 64 << 10}
	putRecords = load{
		name: "put-records", what: "PutRecords of 500 records of 1 KiB, 8 callers, AWS protocol",
		callers: 8, batch: 500, size: 1 << 10, aws: true,
	}
	toFiles = load{
		name: "files", what: "delivery of JSON events to gzip files, batches of 500, 8 callers",
		callers: 8, batch: 500, events: true, files: true,
	}
	rows = load{
		name: "rows", what: "delivery of JSON events to Parquet files, batches of 500, 8 callers",
		callers: 8, batch: 500, events: true, files: true,
	}
	replay = load{
		name: "replay", what: "reading 1 KiB records from the start of 8 shards, partitions or streams, cold page cache",
		callers: 16, batch: 500, size: 1 << 10, partitions: shards,
	}
	// JetStream is left out: 1,000 streams would be 1,000 Raft groups, which is not how it is used.
	replayWide = load{
		name: "replay-1000", what: "reading 1 KiB records from the start of 1,000 shards or partitions, cold page cache",
		callers: 16, batch: 500, size: 1 << 10, partitions: 1000,
	}
	replayJSON = load{
		name: "replay-json", what: "reading JSON events from the start of 8 shards, partitions or streams, cold page cache",
		callers: 16, batch: 500, events: true, partitions: shards,
	}
	replayWideJSON = load{
		name: "replay-json-1000", what: "reading JSON events from the start of 1,000 shards or partitions, cold page cache",
		callers: 16, batch: 500, events: true, partitions: 1000,
	}
	queue10 = load{
		name: "queue-10", what: "receiving and acknowledging a backlog of 1 KiB records, batches of 10, 32 receivers",
		callers: 8, batch: 500, size: 1 << 10, receivers: 32, receiveBatch: 10,
	}
	queue100 = load{
		name: "queue-100", what: "receiving and acknowledging a backlog of 1 KiB records, batches of 100, 32 receivers",
		callers: 8, batch: 500, size: 1 << 10, receivers: 32, receiveBatch: 100,
	}
	queueLatency = load{
		name: "queue-latency", what: "from a scheduled put to a waiting receiver at half load, 1 KiB records, batches of 10, 32 receivers",
		callers: 32, batch: 10, size: 1 << 10, receivers: 32, receiveBatch: 10, paced: true,
	}
	getRecords = load{name: "get-records", what: "GetRecords from the start, a reader on each of 8 shards, AWS protocol", size: 1 << 10}

	replicated = []load{single, batch, large} // and synced
	tabled     = append(replicated[:3:3], batchJSON, replay, replayWide, replayJSON, replayWideJSON, queue10, queue100, queueLatency, putRecords, getRecords, toFiles, rows)
)

// contenders are in the order in which they run. program is Runnel's; the others are
// below dir, where install.sh has put them. JetStream is given many records in the way of nats.
func contenders(program, dir string, nats natsWay) []contender {
	return []contender{
		{runnelThree, &runnel{program: program, nodes: replicas}, append(replicated[:3:3], putRecords, batchJSON, replay, replayWide, replayJSON, replayWideJSON, queue10, queue100, queueLatency), 0},
		{runnelOnce, &runnel{program: program, nodes: replicas, produces: true}, []load{batch}, 0},
		{jetStreams, &jetStream{program: filepath.Join(dir, "nats-server"), way: nats}, append(replicated[:3:3], batchJSON, replay, replayJSON, queue10, queue100), 0},
		{jetKeeping, &jetStream{program: filepath.Join(dir, "nats-server"), way: nats, keeps: true}, []load{queue10, queue100}, 0},
		{kafkas, &kafka{jars: filepath.Join(dir, "kafka"), partitions: replicas}, append(replicated[:3:3], batchJSON, replay, replayWide, replayJSON, replayWideJSON), 10 * time.Second},
		{runnelOne, &runnel{program: program, nodes: 1}, []load{putRecords, toFiles, rows}, 0},
		{connect, &benthos{program: filepath.Join(dir, "benthos")}, []load{toFiles}, 0},
		{kinesalites, &kinesalite{script: filepath.Join(dir, "npm", "node_modules", "kinesalite", "cli.js")}, []load{putRecords}, 5 * time.Second},
	}
}
