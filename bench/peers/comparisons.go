package main

import (
	"path/filepath"
	"slices"
)

// contender is a system under the name that it has in tables, with what it is loaded with.
type contender struct {
	name    string
	system  system
	variant variant
	loads   []load
	more    []load // left out by -quick; choose adds them to loads

	baseline bool // it runs only with -baseline
}

func (c contender) runsAny(loads ...load) bool {
	return slices.ContainsFunc(loads, func(l load) bool { return slices.Contains(c.loads, l) })
}

const (
	runnelThree  = "Runnel, 3 nodes"
	runnelOnce   = "Runnel, 3 nodes, producer" // each record once, as Kafka's idempotent producer
	runnelSmall  = "Runnel, 3 nodes, compressing producer"
	runnelStrict = "Runnel, 3 nodes, strict auth"
	runnelQuotas = "Runnel, 3 nodes, quotas"
	runnelFar    = "Runnel, 3 nodes, delayed"
	runnelNear   = "Runnel, 3 nodes, zero delay" // pays for the same proxies and intercepted syncs
	baseThree    = "Baseline, 3 nodes"
	baseStrict   = "Baseline, 3 nodes, strict auth"
	baseQuotas   = "Baseline, 3 nodes, quotas"
	baseOne      = "Baseline, 1 node"
	runnelOne    = "Runnel, 1 node"
	runnelPolled = "Runnel, 1 node, polling"
	bareLoop     = "bare loop, 3 files" // no contender: it follows Runnel and writes entries as large
	kafkaDefault = "Kafka, defaults"
	kafkaSyncing = "Kafka, fsync"
	jetDefault   = "JetStream, defaults"
	jetSyncing   = "JetStream, fsync"
	jetKeeping   = "JetStream, fsync, limits retention"
	kinesalites  = "kinesalite"
	connect      = "Benthos"
)

// The matched loads give Runnel what Kafka has in batch-json.
const (
	matchedPartitions = replicas
	matchedInFlight   = 50_000 // records; the default of franz-go
)

var (
	lone       = load{name: "lone", what: "single puts of 1 KiB, one caller", callers: 1, batch: 1, size: 1 << 10}
	single     = load{name: "single", what: "single puts of 1 KiB, 256 callers", callers: 256, batch: 1, size: 1 << 10}
	batch      = load{name: "batch", what: "1 KiB records through each system's batch API, 16 callers", callers: 16, batch: 500, size: 1 << 10}
	batchJSON  = load{name: "batch-json", what: "JSON events through each system's batch API, 16 callers", callers: 16, batch: 500, events: true}
	large      = load{name: "large", what: "single puts of 64 KiB, 64 callers", callers: 64, batch: 1, size: 64 << 10}
	putRecords = load{
		name: "put-records", what: "PutRecords of 500 records of 1 KiB, 16 callers, AWS protocol",
		callers: 16, batch: 500, size: 1 << 10, aws: true,
	}
	putRecordsJSON = load{
		name: "put-records-json", what: "PutRecords of 500 JSON events, 16 callers, AWS protocol",
		callers: 16, batch: 500, events: true, aws: true,
	}
	batchDense = load{
		name: "batch-dense", what: "dense JSON events through each system's batch API, 16 callers",
		callers: 16, batch: 500, events: true, dense: true,
	}
	waitingJSON = load{
		name: "waiting-json", what: "100 callers that each wait for a batch of 500 JSON events, 3 shards or partitions",
		callers: matchedInFlight / 500, batch: 500, events: true, matched: true,
	}
	bufferedJSON = load{
		name: "buffered-json", what: "a deduplicating producer that buffers 50,000 JSON events, 3 shards or partitions",
		callers: 16, batch: 500, events: true, matched: true, buffered: true,
	}
	delayedJSON = load{
		name: "delayed-json", what: "batch-json with and without delays between the nodes and in each sync",
		callers: 16, batch: 500, events: true, delayed: true,
	}
	usual = load{
		name: "usual-200", what: "puts of 100 JSON events at a fixed rate, 200 shards or partitions that are all read; signed PutRecords and GetRecords to any node",
		callers: 64, batch: 100, events: true, aws: true, paced: true, polledShards: 200,
	}
	usualWide = load{
		name: "usual-1000", what: "usual-200 with 1,000 shards or partitions",
		callers: 64, batch: 100, events: true, aws: true, paced: true, polledShards: 1000,
	}
	usualDense = load{
		name: "usual-200-dense", what: "usual-200 with dense JSON events",
		callers: 64, batch: 100, events: true, dense: true, aws: true, paced: true, polledShards: 200,
	}
	usualSingle = load{
		name: "usual-200-single", what: "usual-200 with one record in each put",
		callers: 64, batch: 1, events: true, aws: true, paced: true, polledShards: 200,
	}
	emptyPolls = load{
		name: "empty-polls", what: "the pollers of usual-1000 without puts; each GetRecords call counts as a record",
		callers: 64, batch: 100, events: true, aws: true, paced: true, polledShards: 1000, onlyPolls: true,
	}
	fanOut = load{
		name: "fanout", what: "new JSON events delivered to 20 subscribers of 8 shards, 8 partitions or one stream; puts of 100, 32 callers",
		callers: 32, batch: 100, events: true, partitions: shards, subscribers: 20,
	}
	fanOutLatency = load{
		name: "fanout-latency", what: "from a scheduled put to 20 subscribers, at half the fanout rate of the faster peer, or of Runnel if that is lower",
		callers: 32, batch: 100, events: true, partitions: shards, subscribers: 20, paced: true,
	}
	fanOutLight = load{
		name: "fanout-light", what: "from a scheduled put to 20 subscribers, at half the fanout rate of the slowest system",
		callers: 32, batch: 100, events: true, partitions: shards, subscribers: 20, paced: true, light: true,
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
	getRecords = load{name: "get-records", what: "GetRecords from the start, a reader on each of 8 shards, AWS protocol", size: 1 << 10, aws: true}

	besideBareLoop = []load{single, batch, large}
)

// suites holds all loads in the order in which they run. A suite finishes all its rounds before the next one
// starts, so loads that are compared with each other share a suite. Kafka's suites are adjacent, so that it starts once.
var suites = [][]load{
	{batchJSON, putRecordsJSON, batch, putRecords, getRecords},
	{waitingJSON, bufferedJSON, batchDense},
	{single, lone, large},
	{fanOut, fanOutLatency, fanOutLight},
	{replayJSON, replayWideJSON, replay, replayWide},
	{usual, usualWide, usualDense, usualSingle, emptyPolls},
	{delayedJSON},
	{queue10, queue100, queueLatency},
	{toFiles, rows},
}

// contenders returns the systems in the order of the tables.
func (o options) contenders() []contender {
	var (
		program, dir, nats = o.runnel, o.peers, natsWay(o.nats)

		three    = &runnel{program: program, nodes: replicas}
		strict   = &runnel{program: program, nodes: replicas, strict: true}
		limited  = &runnel{program: program, nodes: replicas, strict: true, quotas: true}
		far      = &runnel{program: program, nodes: replicas, delays: &o.delays}
		near     = &runnel{program: program, nodes: replicas, delays: &delays{}}
		one      = &runnel{program: program, nodes: 1}
		brokers  = &kafka{jars: filepath.Join(dir, "kafka"), partitions: replicas}
		jet      = &jetStream{program: filepath.Join(dir, "nats-server"), way: nats}
		jetSync  = &jetStream{program: jet.program, way: nats, syncs: true}
		emulator = &kinesalite{script: filepath.Join(dir, "npm", "node_modules", "kinesalite", "cli.js")}

		live          = []load{batchJSON, batch, single, fanOut, fanOutLatency, fanOutLight}
		liveAndReplay = append(slices.Clone(live), replayJSON)
		replays       = []load{replayJSON, replayWideJSON, replay, replayWide}
		polled        = []load{usual, usualWide, usualDense, usualSingle, emptyPolls}
	)
	return []contender{
		{name: runnelThree, system: three, loads: liveAndReplay, more: []load{
			waitingJSON, batchDense, lone, large, replayWideJSON, replay, replayWide, queue10, queue100, queueLatency,
		}},
		{name: runnelOnce, system: three, variant: variant{produces: true}, loads: []load{batchJSON, fanOut}, more: []load{batch, bufferedJSON, batchDense}},
		{name: runnelSmall, system: three, variant: variant{produces: true, compresses: true}, loads: []load{batchJSON}},
		{name: runnelStrict, system: strict, loads: []load{putRecordsJSON, putRecords}},
		{name: runnelQuotas, system: limited, more: polled},
		{name: runnelFar, system: far, more: []load{delayedJSON}},
		{name: runnelNear, system: near, more: []load{delayedJSON}},
		{
			name: baseThree, system: &runnel{program: o.baseline, nodes: replicas}, baseline: true,
			loads: []load{batchJSON, batch, single}, more: []load{waitingJSON, batchDense, lone},
		},
		{name: baseStrict, system: &runnel{program: o.baseline, nodes: replicas, strict: true}, baseline: true, loads: []load{putRecordsJSON, putRecords}},
		{name: baseQuotas, system: &runnel{program: o.baseline, nodes: replicas, strict: true, quotas: true}, baseline: true, more: polled},
		{name: kafkaDefault, system: brokers, loads: liveAndReplay, more: []load{
			waitingJSON, bufferedJSON, batchDense, lone, large, replayWideJSON, replay, replayWide, usual, usualWide, usualDense,
		}},
		{name: jetDefault, system: jet, loads: live, more: []load{large, replayJSON, replay}},
		{name: kafkaSyncing, system: brokers, variant: variant{flushes: true}, loads: []load{batchJSON}, more: besideBareLoop},
		{name: jetSyncing, system: jetSync, loads: []load{batchJSON}, more: []load{batch, single, large, queue10, queue100}},
		{name: jetKeeping, system: jetSync, variant: variant{keeps: true}, more: []load{queue10, queue100}},
		{name: runnelOne, system: one, loads: append(slices.Clone(replays), toFiles), more: []load{putRecords, rows}},
		{name: runnelPolled, system: one, variant: variant{polls: true}, more: replays},
		{name: baseOne, system: &runnel{program: o.baseline, nodes: 1}, baseline: true, loads: []load{toFiles}, more: []load{rows}},
		{name: connect, system: &benthos{program: filepath.Join(dir, "benthos")}, loads: []load{toFiles}},
		{name: kinesalites, system: emulator, more: []load{putRecords}},
	}
}
