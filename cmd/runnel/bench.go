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
		name: "produce", short: "Put at a rate, or as fast as it goes", duration: "30s",
		long: `Put records and tell how long each call took. With a rate, latency counts from the moment at which a call was due, not from that
at which it was begun: a node that stalls can not hide it by holding up the load.

With --producer records go through the client's producer, as in programs that do not wait for each: it batches, tries again and stores each
once. The latency of a record is then until it was acknowledged.`,
		example: `  runnel bench produce
  runnel bench produce --rate max --batch 500 --callers 16 --html report.html
  runnel bench produce --producer --rate max --callers 20000 --linger 5ms
  runnel bench produce --protocol cbor --rate 20000 --ramp 1m --keys zipf --duration 5m`,
	},
	{
		name: "consume", short: "Read a stream from its start, again and again", readers: 1, duration: "30s",
		long: `Read every shard from its oldest record to its newest, again and again. Without --stream a stream is filled first.`,
		example: `  runnel bench consume --fill 256
  runnel bench consume --stream orders --push
  runnel bench consume --protocol json --readers 4`,
	},
	{
		name: "fanout", short: "Put, and push every record to many subscribers", readers: 10, push: true, duration: "30s",
		long: `Put records while subscribers of every shard are sent them, and tell how long each record took from the moment at which it was due to each
subscriber. With the AWS protocol these are registered consumers and SubscribeToShard.`,
		example: `  runnel bench fanout --shards 1 --readers 100
  runnel bench fanout --protocol json --readers 5`,
	},
	{
		name: "mixed", short: "Put, and read at the same time", readers: 1, duration: "30s",
		long: `Put records while others read the stream at its end, and tell how long each record took from the moment at which it was due to each reader.`,
		example: `  runnel bench mixed --rate 2000 --readers 2
  runnel bench mixed --push --keys hot:0.8`,
	},
	{
		name: "verify", short: "Check that nothing acknowledged is lost, doubled or out of order", readers: 1, duration: "1m",
		long: `Put records that are known again, read them as they come, and at the end read everything back. Do your worst meanwhile: kill nodes, cut the
network, reshard. Every acknowledged record has to be there, once, unchanged and in order; what was refused must not be; and no
reader may have seen anything else. Exit code 7 tells that a promise was broken. The stream is then left as it is.

At most a million records are remembered; the load then ends by itself. "runnel bench soak" goes on for as long as you like.`,
		example: `  runnel bench verify --duration 10m --rate 500       # and kill what you like
  runnel bench verify --endpoint 127.0.0.1:7070 --duration 0s   # until Ctrl-C`,
	},
	{
		name: "soak", short: "Verify one stream after the other, for as long as you like", readers: 1, duration: "0s",
		long: `Do what verify does for a minute, with a new stream each time, until the time is over or Ctrl-C. Memory does not grow. The first broken
promise ends it, with exit code 7.`,
		example: `  runnel bench soak --html soak.html
  runnel bench soak --duration 72h --rate 2000`,
	},
}

func newBench(std stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "bench",
		Short:   "Load a node or a cluster, and check that it keeps its promises",
		GroupID: "use",
		Long: `Load a node or a cluster and tell how it did. Without --stream a load makes a stream of its own and removes it at the end.

Ctrl-C ends the load, not the report. Several processes, on one machine or many, load one stream together with --stream; "runnel bench merge"
makes one report of theirs.`,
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
	if l.readers > 0 {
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
	s.Add(config.Setting{Name: "protocol", Usage: "`grpc|json|cbor`: Runnel's own, or that of AWS in one of its encodings", Default: "grpc", Parse: config.OneOf(&b.protocol, "grpc", "json", "cbor")})
	s.Add(config.Setting{Name: "http", Usage: "`ADDRESS` or URL of the AWS protocol", Default: "127.0.0.1:4567", Parse: config.Text(&b.http)})
	s.Add(config.Setting{Name: "http2", Usage: "`on|off`: speak HTTP/2 there", Default: "off", Bool: true, Parse: config.Switch(&b.http2)})
	s.Add(config.Setting{Name: "http2-push", Usage: "`on|off`: speak it for subscriptions at least", Default: "off", Bool: true, Parse: config.Switch(&b.http2Push)})
	s.Add(config.Setting{Name: "connections", Usage: "`COUNT` of gRPC connections to each node, for puts", Default: "2", Parse: config.Int(&b.connections, 1, 64)})
	s.Add(config.Setting{Name: "stream", Usage: "`NAME` of a stream that is there; by default one is made, and removed at the end", Parse: optional(&b.run.Stream)})
	s.Add(config.Setting{Name: "shards", Usage: "`COUNT` of shards of a stream that is made", Default: "4", Parse: config.Int(&b.run.Shards, 1, 10_000)})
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
	s.Add(config.Setting{Name: "duration", Usage: "`DURATION` of the load; 0s is until Ctrl-C", Default: l.duration, Parse: config.Duration(&run.Duration, 0, 10*365*24*time.Hour)})
	s.Add(config.Setting{Name: "size", Usage: "`BYTES` of data in a record", Default: "1024", Parse: config.Int(&size, 0, stream.MaxRecordBytes-256)})
	s.Add(config.Setting{Name: "sizes", Usage: "`FILE` with a histogram of sizes, instead: lines of bytes and weight", Parse: optional(&b.sizes)})
	s.Add(config.Setting{Name: "keys", Usage: "`KEYS`: uniform, zipf or hot; uniform:1000 is of so many, zipf:1.5 steeper, hot:0.9 has nine of ten records on one key", Default: "uniform", Parse: func(text string) (err error) {
		run.Keys, err = load.ParseKeys(text)
		return err
	}})
	s.Check(func() (err error) {
		run.Sizes, err = readSizes(b.sizes, size)
		return err
	})
	if l.name == "consume" {
		s.Add(config.Setting{Name: "fill", Usage: "`MIB` that are put first into a stream that is made", Default: "16", Parse: config.Int(&b.fill, 1, 1<<20)})
		return
	}
	s.Add(config.Setting{Name: "rate", Usage: "`RECORDS` a second that are due, whatever becomes of those before; max: each caller puts when it has its answer", Default: "1000", Parse: benchRate(&run.Pace.Rate)})
	s.Add(config.Setting{Name: "ramp", Usage: "`DURATION` in which the rate rises from nothing, or the callers begin", Default: "0s", Parse: config.Duration(&run.Pace.Ramp, 0, 24*time.Hour)})
	s.Add(config.Setting{Name: "callers", Usage: "most `PUTS` under way at once", Default: "64", Parse: config.Int(&run.Callers, 1, 100_000)})
	s.Add(config.Setting{Name: "batch", Usage: "`RECORDS` in a put", Default: "1", Parse: config.Int(&run.Batch, 1, stream.MaxPutRecords)})
	if l.name == "produce" {
		b.throughProducer()
	}
}

// throughProducer adds the settings of the client's producer.
func (b *bench) throughProducer() {
	s, cfg := b.settings, &b.lingering
	s.Add(config.Setting{Name: "producer", Usage: "`on|off`: put through the client's producer, which makes batches by itself", Default: "off", Bool: true, Parse: config.Switch(&b.producer)})
	s.Add(config.Setting{Name: "linger", Usage: "`DURATION` for which the producer's batches wait for more", Default: "0s", Parse: config.Duration(&cfg.Linger, 0, time.Minute)})
	s.Add(config.Setting{Name: "batch-bytes", Usage: "`BYTES` in the producer's batches, at most", Default: strconv.Itoa(stream.MaxOnceBytes), Parse: config.Int(&cfg.BatchBytes, 1, stream.MaxOnceBytes)})
	s.Check(func() error {
		if b.producer {
			b.run.Producer = cfg
		} else if cfg.Linger != 0 || cfg.BatchBytes != stream.MaxOnceBytes {
			return errors.New("--linger and --batch-bytes are those of --producer")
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
	s.Add(config.Setting{Name: "readers", Usage: "`COUNT` of readers of each shard", Default: strconv.Itoa(l.readers), Parse: config.Int(&run.Readers, 1, 10_000)})
	if l.push {
		run.Push = true
		return
	}
	s.Add(config.Setting{Name: "push", Usage: "`on|off`: readers subscribe, instead of asking again and again", Default: "off", Bool: true, Parse: config.Switch(&run.Push)})
	s.Add(config.Setting{Name: "idle", Usage: "`DURATION` between two questions of a reader who has everything", Default: "200ms", Parse: config.Duration(&run.Idle, 0, time.Minute)})
}

func benchRate(p *float64) func(string) error {
	return func(text string) error {
		if text == "max" {
			*p = 0
			return nil
		}
		v, err := strconv.ParseFloat(text, 64)
		if err != nil || !(v > 0) || v > 1e9 || math.IsInf(v, 0) {
			return fmt.Errorf("%q is neither a number of records a second nor max", text)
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
	c, err := b.connect()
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
	stop := b.watch(run)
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
		return &failure{code: exitCorrupt, err: err}
	case err != nil:
		return err
	case r.Put != nil && r.Put.Records == 0 && len(r.Put.Errors) > 0:
		return &failure{code: exitFailed, err: errors.New("no record was stored"), hint: "The report has the reasons."}
	}
	return nil
}
