package benchcmd

// loadCommand describes the command of one load. Its name is that of a scenario.
type loadCommand struct {
	name, short, long, example string
	duration                   string            // the default of --duration
	defaults                   map[string]string // of other settings, where they differ from those of most loads
	// settings adds the settings that not every load has.
	settings func(*bench)
}

var loads = []loadCommand{
	{
		name: "produce", short: "Measure put throughput and latency", duration: "30s",
		settings: func(b *bench) {
			b.putSettings()
			b.producerSettings()
		},
		long: `Put records and report the latency of each request. At a fixed --rate, latency is measured from the time a request
was scheduled, not from when it was sent, so a stalled node cannot hide its delay (coordinated omission).

With --producer, records go through the Go client's asynchronous producer, which batches, retries and deduplicates
them. Latency is then measured per record, until it is acknowledged.`,
		example: `  runnel bench produce
  runnel bench produce --rate max --batch 500 --callers 16 --html report.html
  runnel bench produce --producer --rate max --callers 20000 --linger 5ms
  runnel bench produce --samples orders.jsonl --key-field customer.id
  runnel bench produce --protocol cbor --rate 20000 --ramp 1m --keys zipf --duration 5m`,
	},
	{
		name: "consume", short: "Measure read throughput by replaying a stream", duration: "30s",
		settings: func(b *bench) {
			b.fillSettings()
			b.readerSettings(1)
			b.pollSettings()
		},
		long: `Repeatedly read every shard from its oldest record to its newest. Without --stream, a temporary stream is filled
first.`,
		example: `  runnel bench consume --fill 256
  runnel bench consume --stream orders --push
  runnel bench consume --protocol json --readers 4`,
	},
	{
		name: "fanout", short: "Measure fan-out latency to many subscribers", duration: "30s",
		settings: func(b *bench) {
			b.putSettings()
			b.readerSettings(10)
			b.run.Push = true
		},
		long: `Put records while subscribers receive them from every shard. Reports the latency from each record's scheduled put to
its arrival at each subscriber. Over the AWS API, the subscribers use enhanced fan-out (SubscribeToShard).`,
		example: `  runnel bench fanout --shards 1 --readers 100
  runnel bench fanout --protocol json --readers 5`,
	},
	{
		name: "mixed", short: "Measure end-to-end latency with concurrent puts and reads", duration: "30s",
		settings: func(b *bench) {
			b.putSettings()
			b.readerSettings(1)
			b.pollSettings()
		},
		long: `Put records while readers follow the end of the stream. Reports the latency from each record's scheduled put to its
arrival at each reader.`,
		example: `  runnel bench mixed --rate 2000 --readers 2
  runnel bench mixed --template order.json --key-template 'user-{{skewed 1 5000}}'
  runnel bench mixed --push --keys hot:0.8`,
	},
	{
		name: "usual", short: "Measure a typical Kinesis workload: many shards, each with a poller", duration: "30s",
		defaults: map[string]string{"protocol": "json", "shards": "200", "rate": "5000", "batch": "100"},
		settings: func(b *bench) {
			b.putSettings()
			b.intervalSettings()
		},
		long: `Use a stream as the AWS SDKs and the Kinesis Client Library do. Signed PutRecords calls carry JSON events with random
keys, unless you choose other records. Every shard is polled with GetRecords at a fixed interval, and the polls are
spread over that interval. Each call goes to a random address of --http. Leave the nodes' quotas on.

Reports the rate, the put latency, the latency from each record's scheduled put to the poll that returns it, and
throttled calls. If an acknowledged record is lost or read twice, the exit code is 7 and the stream is kept.`,
		example: `  runnel bench usual
  runnel bench usual --http node1:4567,node2:4567,node3:4567 --shards 1000 --rate 20000
  runnel bench usual --poll-every 250ms --samples orders.jsonl`,
	},
	{
		name: "group", short: "Measure end-to-end latency through a consumer group", duration: "30s",
		settings: func(b *bench) {
			b.putSettings()
			b.groupSettings()
		},
		long: `Put records while the members of a temporary consumer group share the shards and store checkpoints. They use the Go
client's consumer package. Reports the latency from each record's scheduled put to its first arrival at a handler.

Duplicates are counted, and are normal after a node has failed. If the group skips a stored record, the exit code is 7.`,
		example: `  runnel bench group --events
  runnel bench group --shards 16 --members 4 --rate 10000 --batch 50
  runnel bench group --samples orders.jsonl --key-field customer.id --checkpoint-every 0s`,
	},
	{
		name: "delivery", short: "Measure the time until records are in a bucket", duration: "30s",
		settings: func(b *bench) {
			b.putSettings()
			b.deliverySettings()
		},
		long: `Put records while a delivery stream writes them to a bucket, and read its objects. Reports the latency from each
record's scheduled put until a listing of the bucket shows its object. Each record ends with a line feed.

The stream, the delivery stream and the bucket are temporary, unless you name existing ones. With --delivery, the test
records stay in that delivery stream's bucket. If the nodes write to an object store, name it with --object-store.`,
		example: `  runnel bench delivery --events --compression GZIP
  runnel bench delivery --direct --buffer-for 0s
  runnel bench delivery --delivery archive --samples orders.jsonl --duration 10m`,
	},
	{
		name: "queue", short: "Measure and verify a queue: put, receive and acknowledge", duration: "30s",
		settings: func(b *bench) {
			b.putSettings()
			b.receiverSettings()
		},
		long: `Put records while receivers take them from a temporary queue and acknowledge them. Reports the latency from each
record's scheduled put to its arrival at a receiver. With --rate max, puts slow down to the pace of the receivers.

Every stored record must arrive unchanged, never during the visibility timeout of another delivery, and never after
its acknowledgement. On a violation the exit code is 7, and the queue and its stream are kept. The run ends after at
most ten million records. An existing --stream must be in on-demand mode.`,
		example: `  runnel bench queue
  runnel bench queue --rate max --batch 100 --receive-batch 500 --push
  runnel bench queue --protocol json --receivers 64`,
	},
	{
		name: "verify", short: "Check that no acknowledged record is lost, duplicated or reordered", duration: "1m",
		settings: (*bench).putSettings,
		long: `Put identifiable records, read them as they arrive, and read the whole stream again at the end. Meanwhile you can
kill nodes, partition the network or reshard. Every acknowledged record must be present exactly once, unchanged and
in order; rejected records must be absent; and no reader may have seen anything else. On a violation the exit code
is 7 and the stream is kept for inspection.

The run ends after at most one million records. Use "runnel bench soak" for longer runs.`,
		example: `  runnel bench verify --duration 10m --rate 500       # kill nodes meanwhile
  runnel bench verify --endpoint 127.0.0.1:7070 --duration 0s   # until Ctrl-C`,
	},
	{
		name: "soak", short: "Run verify repeatedly, for a long time", duration: "0s",
		settings: (*bench).putSettings,
		long: `Run "runnel bench verify" in one-minute rounds, each on a new stream, until --duration has passed or you press
Ctrl-C. Memory use stays constant. The first violation ends the run with exit code 7.`,
		example: `  runnel bench soak --html soak.html
  runnel bench soak --duration 72h --rate 2000`,
	},
}
