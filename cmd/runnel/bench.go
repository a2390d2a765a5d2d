package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/bench/overaws"
	"github.com/runnel-io/runnel/bench/overgrpc"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/textfile"
	"github.com/runnel-io/runnel/stream"
)

// bench is one of the loads.
type bench struct {
	*remote
	load        string
	protocol    string
	http        string
	http2       bool
	http2Push   bool
	connections int
	run         scenario.Config
	sizes       string // file
	fill        int    // MiB
	producer    bool
	lingering   producer.Config
	files       benchFiles
}

// benchLoad is what the help says of a load, and where its defaults differ.
type benchLoad struct {
	name, short, long, example string
	readers                    int // by default; 0: nobody reads
	push                       bool
	duration                   string
}

var benchLoads = []benchLoad{
	{
		name: "produce", short: "Measure put throughput and latency", duration: "30s",
		long: `Put records and report the latency of each request. At a fixed --rate, latency is measured from the time a request
was scheduled, not from when it was sent, so a stalled node cannot hide its delay (coordinated omission).

With --producer, records go through the Go client's asynchronous producer, which batches, retries and deduplicates
them. Latency is then measured per record, until it is acknowledged.`,
		example: `  runnel bench produce
  runnel bench produce --rate max --batch 500 --callers 16 --html report.html
  runnel bench produce --producer --rate max --callers 20000 --linger 5ms
  runnel bench produce --protocol cbor --rate 20000 --ramp 1m --keys zipf --duration 5m`,
	},
	{
		name: "consume", short: "Measure read throughput by replaying a stream", readers: 1, duration: "30s",
		long: `Repeatedly read every shard from its oldest record to its newest. Without --stream, a temporary stream is filled
first.`,
		example: `  runnel bench consume --fill 256
  runnel bench consume --stream orders --push
  runnel bench consume --protocol json --readers 4`,
	},
	{
		name: "fanout", short: "Measure fan-out latency to many subscribers", readers: 10, push: true, duration: "30s",
		long: `Put records while subscribers receive them from every shard. Reports the latency from each record's scheduled put to
its arrival at each subscriber. Over the AWS API, the subscribers use enhanced fan-out (SubscribeToShard).`,
		example: `  runnel bench fanout --shards 1 --readers 100
  runnel bench fanout --protocol json --readers 5`,
	},
	{
		name: "mixed", short: "Measure end-to-end latency with concurrent puts and reads", readers: 1, duration: "30s",
		long: `Put records while readers follow the end of the stream. Reports the latency from each record's scheduled put to its
arrival at each reader.`,
		example: `  runnel bench mixed --rate 2000 --readers 2
  runnel bench mixed --push --keys hot:0.8`,
	},
	{
		name: "queue", short: "Measure and verify a queue: put, receive and acknowledge", readers: 16, duration: "30s",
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
		name: "verify", short: "Check that no acknowledged record is lost, duplicated or reordered", readers: 1, duration: "1m",
		long: `Put identifiable records, read them as they arrive, and read the whole stream again at the end. Meanwhile you can
kill nodes, partition the network or reshard. Every acknowledged record must be present exactly once, unchanged and
in order; rejected records must be absent; and no reader may have seen anything else. On a violation the exit code
is 7 and the stream is kept for inspection.

The run ends after at most one million records. Use "runnel bench soak" for longer runs.`,
		example: `  runnel bench verify --duration 10m --rate 500       # kill nodes meanwhile
  runnel bench verify --endpoint 127.0.0.1:7070 --duration 0s   # until Ctrl-C`,
	},
	{
		name: "soak", short: "Run verify repeatedly, for a long time", readers: 1, duration: "0s",
		long: `Run "runnel bench verify" in one-minute rounds, each on a new stream, until --duration has passed or you press
Ctrl-C. Memory use stays constant. The first violation ends the run with exit code 7.`,
		example: `  runnel bench soak --html soak.html
  runnel bench soak --duration 72h --rate 2000`,
	},
}

func newBench(std stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "bench",
		Short:   "Load-test a node or cluster and verify its guarantees",
		GroupID: "use",
		Long: `Generate load on a node or cluster and report throughput and latency. Without --stream, a run creates a temporary
stream and deletes it at the end. Ctrl-C stops the load and still prints the report.

To generate load from several processes or machines, give them the same --stream and combine their reports with
"runnel bench merge".`,
		Example: `  runnel bench produce
  runnel bench verify --duration 5m
  runnel bench compare before.json after.json`,
	}
	for _, l := range benchLoads {
		cmd.AddCommand(newBenchLoad(std, l))
	}
	cmd.AddCommand(newBenchCompare(std), newBenchMerge(std))
	return cmd
}

func newBenchLoad(std stdio, l benchLoad) *cobra.Command {
	b := &bench{remote: newRemote(std, "table", "json"), load: l.name}
	b.where()
	b.what(l)
	if l.name == "queue" {
		b.receivers(l)
	} else if l.readers > 0 {
		b.readers(l)
	}
	b.files.add(b.settings)
	cmd := &cobra.Command{Use: l.name, Short: l.short, Long: l.long, Example: l.example, Args: cobra.NoArgs}
	b.settings.Bind(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := b.settings.Load(sources(cmd), config.Known()...); err != nil {
			return err
		}
		return b.do(cmd.Context())
	}
	return cmd
}

// where adds the settings that say what is loaded and how it is spoken to.
func (b *bench) where() {
	s := b.settings
	s.Add(config.Setting{Name: "protocol", Usage: "`grpc|json|cbor`: use Runnel's gRPC API, or the AWS API with JSON or CBOR encoding", Default: "grpc", Parse: config.OneOf(&b.protocol, "grpc", "json", "cbor")})
	s.Add(config.Setting{Name: "http", Usage: "`ADDRESS` or URL of the AWS API, for --protocol json and cbor", Default: "127.0.0.1:4567", Parse: config.Text(&b.http)})
	s.Add(config.Setting{Name: "http2", Usage: "`on|off`: use HTTP/2 for all AWS API requests", Default: "off", Bool: true, Parse: config.Switch(&b.http2)})
	s.Add(config.Setting{Name: "http2-push", Usage: "`on|off`: use HTTP/2 for SubscribeToShard even without --http2", Default: "off", Bool: true, Parse: config.Switch(&b.http2Push)})
	s.Add(config.Setting{Name: "connections", Usage: "`COUNT` of gRPC connections per node for puts", Default: "2", Parse: config.Int(&b.connections, 1, 64)})
	s.Add(config.Setting{Name: "stream", Usage: "`NAME` of an existing stream to use (default: a temporary stream)", Parse: optional(&b.run.Stream)})
	s.Add(config.Setting{Name: "shards", Usage: "`COUNT` of shards in the temporary stream", Default: "4", Parse: config.Int(&b.run.Shards, 1, 10_000)})
	s.Check(func() error {
		if b.run.Stream == "" {
			return nil
		}
		return stream.CheckFullName(b.run.Stream)
	})
}

// what adds the settings that say what is put and for how long.
func (b *bench) what(l benchLoad) {
	s, run, size := b.settings, &b.run, 0
	s.Add(config.Setting{Name: "duration", Usage: "`DURATION` of the run; 0s runs until Ctrl-C", Default: l.duration, Parse: config.Duration(&run.Duration, 0, 10*365*24*time.Hour)})
	s.Add(config.Setting{Name: "size", Usage: "data size of each record in `BYTES`", Default: "1024", Parse: config.Int(&size, 0, stream.MaxRecordBytes-256)})
	s.Add(config.Setting{Name: "sizes", Usage: "`FILE` with a histogram of record sizes, one \"BYTES WEIGHT\" pair per line; overrides --size", Parse: optional(&b.sizes)})
	s.Add(config.Setting{Name: "keys", Usage: "distribution of partition `KEYS`: uniform, zipf or hot; uniform:1000 uses 1000 keys, zipf:1.5 sets the exponent, hot:0.9 gives 90% of the records one key", Default: "uniform", Parse: func(text string) (err error) {
		run.Keys, err = load.ParseKeys(text)
		return err
	}})
	s.Check(func() (err error) {
		run.Sizes, err = readSizes(b.sizes, size)
		return err
	})
	if l.name == "consume" {
		s.Add(config.Setting{Name: "fill", Usage: "`MIB` of records to put into the temporary stream before reading", Default: "16", Parse: config.Int(&b.fill, 1, 1<<20)})
		return
	}
	s.Add(config.Setting{Name: "rate", Usage: "`RECORDS` per second to schedule, regardless of responses; with max, each caller sends its next put when the previous one returns", Default: "1000", Parse: benchRate(&run.Pace.Rate)})
	s.Add(config.Setting{Name: "ramp", Usage: "`DURATION` over which the rate rises from zero or, with --rate max, the callers start", Default: "0s", Parse: config.Duration(&run.Pace.Ramp, 0, 24*time.Hour)})
	s.Add(config.Setting{Name: "callers", Usage: "maximum number of concurrent `PUTS`", Default: "64", Parse: config.Int(&run.Callers, 1, 100_000)})
	s.Add(config.Setting{Name: "batch", Usage: "number of `RECORDS` per put", Default: "1", Parse: config.Int(&run.Batch, 1, stream.MaxPutRecords)})
	if l.name == "produce" {
		b.throughProducer()
	}
}

// throughProducer adds the settings of the client's producer.
func (b *bench) throughProducer() {
	s, cfg := b.settings, &b.lingering
	s.Add(config.Setting{Name: "producer", Usage: "`on|off`: put through the Go client's batching producer", Default: "off", Bool: true, Parse: config.Switch(&b.producer)})
	s.Add(config.Setting{Name: "linger", Usage: "`DURATION` that a batch waits for more records; requires --producer", Default: "0s", Parse: config.Duration(&cfg.Linger, 0, time.Minute)})
	s.Add(config.Setting{Name: "batch-bytes", Usage: "maximum batch size in `BYTES`; requires --producer", Default: strconv.Itoa(stream.MaxOnceBytes), Parse: config.Int(&cfg.BatchBytes, 1, stream.MaxOnceBytes)})
	s.Check(func() error {
		if b.producer {
			b.run.Producer = cfg
		} else if cfg.Linger != 0 || cfg.BatchBytes != stream.MaxOnceBytes {
			return errors.New("--linger and --batch-bytes require --producer")
		}
		return nil
	})
}

func (b *bench) readers(l benchLoad) {
	s, run := b.settings, &b.run
	run.Readers, run.Idle = 1, 200*time.Millisecond
	if l.name == "verify" || l.name == "soak" {
		return
	}
	s.Add(config.Setting{Name: "readers", Usage: "`COUNT` of readers per shard", Default: strconv.Itoa(l.readers), Parse: config.Int(&run.Readers, 1, 10_000)})
	if l.push {
		run.Push = true
		return
	}
	s.Add(config.Setting{Name: "push", Usage: "`on|off`: read by subscription instead of polling", Default: "off", Bool: true, Parse: config.Switch(&run.Push)})
	s.Add(config.Setting{Name: "idle", Usage: "`DURATION` between polls of a reader that has caught up", Default: "200ms", Parse: config.Duration(&run.Idle, 0, time.Minute)})
}

// receivers adds the settings of a queue's receivers.
func (b *bench) receivers(l benchLoad) {
	s, run := b.settings, &b.run
	s.Add(config.Setting{Name: "receivers", Usage: "`COUNT` of concurrent receivers", Default: strconv.Itoa(l.readers), Parse: config.Int(&run.Readers, 1, 10_000)})
	s.Add(config.Setting{Name: "receive-batch", Usage: "maximum number of `RECORDS` per receive: up to 1000 over gRPC, or 10 over the AWS API", Default: "10", Parse: config.Int(&run.ReceiveBatch, 1, 1000)})
	s.Add(config.Setting{Name: "push", Usage: "`on|off`: receive and acknowledge on gRPC streams instead of polling", Default: "off", Bool: true, Parse: config.Switch(&run.Push)})
	s.Check(func() error {
		if b.protocol != "grpc" && (run.Push || run.ReceiveBatch > 10) {
			return errors.New("--push and a --receive-batch above 10 require --protocol grpc")
		}
		return nil
	})
}

func benchRate(p *float64) func(string) error {
	return func(text string) error {
		if text == "max" {
			*p = 0
			return nil
		}
		v, err := strconv.ParseFloat(text, 64)
		if err != nil || !(v > 0) || v > 1e9 || math.IsInf(v, 0) {
			return fmt.Errorf("%q is not a rate: use a number of records per second, or max", text)
		}
		*p = v
		return nil
	}
}

func readSizes(file string, size int) (load.Sizes, error) {
	if file == "" {
		return load.Fixed(size), nil
	}
	text, err := textfile.ReadFile(file, maxTextFile)
	if err != nil {
		return load.Sizes{}, fmt.Errorf("--sizes: %w", err)
	}
	sizes, err := load.ReadSizes(bytes.NewReader(text))
	if err != nil {
		return load.Sizes{}, fmt.Errorf("--sizes: %s: %w", file, err)
	}
	return sizes, nil
}

// service connects to what is loaded.
func (b *bench) service() (scenario.Service, func() error, error) {
	if b.protocol == "grpc" {
		opts, err := credentialsOf(&b.cfg)
		if err != nil {
			return nil, nil, err
		}
		s, err := overgrpc.New(b.cfg.Endpoint, b.connections, opts...)
		if err != nil {
			return nil, nil, usage("endpoint: %w", err)
		}
		return s, s.Close, nil
	}
	return b.overAWS()
}

func (b *bench) overAWS() (scenario.Service, func() error, error) {
	key, err := accessKeyOf(b.cfg.AccessKey, os.Getenv)
	if err != nil {
		return nil, nil, err
	}
	url, scheme := b.http, "http://"
	var secure *tls.Config
	if b.cfg.CA != "" {
		if secure, err = clientTLS(&b.cfg); err != nil {
			return nil, nil, err
		}
		scheme = "https://"
	}
	if !strings.Contains(url, "://") {
		url = scheme + url
	}
	s, err := overaws.New(overaws.Config{
		TLS:      secure,
		Endpoint: url, Encoding: b.protocol, HTTP2: b.http2, HTTP2Push: b.http2Push, Region: cmp.Or(b.region, os.Getenv("AWS_REGION")),
		AccessKeyID: key.ID, SecretAccessKey: key.Secret, SessionToken: key.SessionToken,
	})
	if err != nil {
		return nil, nil, usage("--http: %w", err)
	}
	return s, s.Close, nil
}

// setup is what the report says of the settings: all that were not left alone, and the protocol.
func (b *bench) setup() (all []figures.Setting) {
	for _, s := range b.settings.Chosen() {
		if s.Name != "endpoint" && s.Name != "output" && !b.files.has(s.Name) {
			all = append(all, figures.Setting{Name: s.Name, Value: s.Text})
		}
	}
	return all
}

// useRegion applies --region to stream names. The AWS protocol has the region in its signatures.
func (b *bench) useRegion(ctx context.Context) error {
	if b.protocol != "grpc" || b.region == "" {
		return nil
	}
	c, err := b.connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := b.findRegion(ctx, c); err != nil {
		return err
	}
	b.run.NamePrefix = b.home.Full(b.realm, "")
	b.run.Stream, err = b.fullName(ctx, c, b.run.Stream)
	return err
}

func (b *bench) do(ctx context.Context) error {
	if err := b.useRegion(ctx); err != nil {
		return err
	}
	service, done, err := b.service()
	if err != nil {
		return err
	}
	defer func() { _ = done() }() // it has nothing to lose
	b.run.Service, b.run.Setup, b.run.Fill = service, b.setup(), int64(b.fill)<<20
	run, err := scenario.New(b.load, b.run)
	if err != nil {
		return usage("%w", err)
	}
	if err := b.files.create(); err != nil {
		return err
	}
	stop := progress.WatchLoad(b.std.err, run)
	result, err := run.Do(ctx)
	stop()
	if result == nil {
		if err != nil && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return err
	}
	if werr := b.publish(result); werr != nil {
		return errors.Join(err, werr)
	}
	return benchOutcome(result, err)
}

func (b *bench) publish(r *figures.Report) error {
	if err := b.files.write(r); err != nil {
		return err
	}
	if b.json() {
		return r.WriteJSON(b.std.out)
	}
	return r.Text(b.std.out)
}

// benchOutcome is what the exit code tells of a load that has a report.
func benchOutcome(r *figures.Report, err error) error {
	switch {
	case errors.Is(err, scenario.ErrBroken):
		return &failure{Code: exitCorrupt, Err: err}
	case err != nil:
		return err
	case r.Put != nil && r.Put.Records == 0 && len(r.Put.Errors) > 0:
		return &failure{Code: exitFailed, Err: errors.New("no record was stored"), Hint: "See the errors in the report."}
	}
	return nil
}
