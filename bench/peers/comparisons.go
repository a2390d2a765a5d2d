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

// goal is how many times as fast as a peer Runnel with three nodes has to be.
type goal struct {
	load, peer string
	least, aim float64
}

const (
	runnelThree = "Runnel, 3 nodes"
	runnelOnce  = "Runnel, 3 nodes, producer" // each record once, as Kafka's idempotent producer
	runnelOne   = "Runnel, 1 node"
	bareLoop    = "bare loop, 3 files" // no contender: it follows Runnel and writes entries as large
	jetStreams  = "JetStream, 3 nodes"
	kafkas      = "Kafka, 3 brokers"
	mock        = "kinesis-local"
	kinesalite  = "kinesalite"
	connect     = "Benthos"
)

var (
	single     = load{name: "single", what: "single puts of 1 KiB, 256 callers", callers: 256, batch: 1, size: 1 << 10}
	batch      = load{name: "batch", what: "1 KiB records through each system's batch API, 16 callers", callers: 16, batch: 500, size: 1 << 10}
	large      = load{name: "large", what: "single puts of 64 KiB, 64 callers", callers: 64, batch: 1, size: 64 << 10}
	putRecords = load{
		name: "put-records", what: "PutRecords of 500 records of 1 KiB, 8 callers, AWS protocol",
		callers: 8, batch: 500, size: 1 << 10, aws: true,
	}
	toFiles = load{
		name: "files", what: "delivery of 1 KiB JSON records to gzip files, batches of 500, 8 callers",
		callers: 8, batch: 500, size: 1 << 10, files: true,
	}
	rows = load{
		name: "rows", what: "delivery of 1 KiB JSON records to Parquet files, batches of 500, 8 callers",
		callers: 8, batch: 500, size: 1 << 10, files: true,
	}
	getRecords = load{name: "get-records", what: "GetRecords from the start, a reader on each of 8 shards, AWS protocol", size: 1 << 10}

	replicated = []load{single, batch, large} // and synced
	tabled     = append(replicated[:3:3], putRecords, getRecords, toFiles, rows)
)

var goals = []goal{
	{single.name, jetStreams, 1.5, 1.5},
	{single.name, bareLoop, 0.4, 0.4},
	{batch.name, jetStreams, 2.5, 4},
	{batch.name, bareLoop, 0.4, 0.4},
	{large.name, jetStreams, 0.65, 1},
	{large.name, bareLoop, 0.4, 0.4},
	{putRecords.name, mock, 10, 10},
	{putRecords.name, kinesalite, 10, 10},
	{getRecords.name, mock, 10, 10},
	{getRecords.name, kinesalite, 10, 10},
}

// contenders are in the order in which they run. program is Runnel's; the others are
// below dir, where install.sh has put them. JetStream is given many records in the way of nats.
func contenders(program, dir string, nats natsWay) []contender {
	modules := filepath.Join(dir, "npm", "node_modules")
	emulated := []load{putRecords}
	return []contender{
		{runnelThree, &runnel{program: program, nodes: replicas}, append(replicated[:3:3], putRecords), 0},
		{runnelOnce, &runnel{program: program, nodes: replicas, produces: true}, []load{batch}, 0},
		{jetStreams, &jetStream{program: filepath.Join(dir, "nats-server"), way: nats}, replicated, 0},
		{kafkas, &kafka{jars: filepath.Join(dir, "kafka"), partitions: replicas}, replicated, 10 * time.Second},
		{runnelOne, &runnel{program: program, nodes: 1}, []load{putRecords, toFiles, rows}, 0},
		{connect, &benthos{program: filepath.Join(dir, "benthos")}, []load{toFiles}, 0},
		{mock, &emulator{name: "kinesis-local 0.6.2", modules: modules, script: "kinesis-local/main.js", env: mockPort, args: none}, emulated, 5 * time.Second},
		{kinesalite, &emulator{name: "kinesalite 3.3.3", modules: modules, script: "kinesalite/cli.js", env: none, args: kinesalitePort}, emulated, 5 * time.Second},
	}
}

func none(string) []string { return nil }

func mockPort(port string) []string {
	return []string{"KINESIS_MOCK_PLAIN_PORT=" + port, "CREATE_STREAM_DURATION=0ms", "DELETE_STREAM_DURATION=0ms", "LOG_LEVEL=ERROR"}
}

func kinesalitePort(port string) []string {
	return []string{"--port", port, "--createStreamMs", "0", "--deleteStreamMs", "0", "--shardLimit", "100"}
}
