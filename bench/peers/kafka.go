package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

// kafka is a cluster of three brokers that are controllers too. Syncing is a setting of a topic.
type kafka struct {
	jars       string // directory
	partitions int

	seeds   []string
	servers harness.Servers
}

func (k *kafka) setup(v variant) string {
	version := "unknown version"
	if found, _ := filepath.Glob(filepath.Join(k.jars, "kafka-server-4*.jar")); len(found) == 1 {
		version = strings.TrimSuffix(strings.TrimPrefix(filepath.Base(found[0]), "kafka-server-"), ".jar")
	}
	syncing := "no fsync before acknowledging"
	if v.flushes {
		syncing = "flush.messages=1"
	}
	return fmt.Sprintf("Apache Kafka %s, 3 brokers, 3 replicas, %d partitions for puts, min.insync.replicas=2, %s; "+
		"franz-go's defaults (idempotent, acks=all, Snappy, 10 ms linger), but no compression of random data and no linger for single puts; consumers have pools",
		version, k.partitions, syncing)
}

// minWarmUp is long because the compilers of three JVMs share the cores with the load.
func (k *kafka) minWarmUp() (first, later time.Duration) { return 25 * time.Second, 10 * time.Second }

const kafkaConfig = `process.roles=broker,controller
node.id=%d
listeners=PLAINTEXT://%s,CONTROLLER://%s
advertised.listeners=PLAINTEXT://%[2]s
controller.listener.names=CONTROLLER
controller.quorum.voters=%[4]s
log.dirs=data
min.insync.replicas=2
log.segment.delete.delay.ms=200
log.initial.task.delay.ms=1000
offsets.topic.replication.factor=3
`

// What Kafka's own start script gives a broker. The last flag keeps idle compiler threads from exiting, which
// would lose their CPU time.
var kafkaJVM = strings.Fields("-Xmx1G -Xms1G -server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 -XX:+ExplicitGCInvokesConcurrent -Djava.awt.headless=true" +
	" -XX:-UseDynamicNumberOfCompilerThreads")

const kafkaCluster = "cnVubmVsLXBlZXJzLTAwMA" // any id will do

func (k *kafka) start(ctx context.Context, dir string) (harness.Servers, error) {
	addrs, err := freeport.Addrs(2 * replicas)
	if err != nil {
		return nil, err
	}
	jars, err := filepath.Abs(k.jars)
	if err != nil {
		return nil, err
	}
	k.seeds = addrs[:replicas]
	var voters []string
	for i, addr := range addrs[replicas:] {
		voters = append(voters, fmt.Sprintf("%d@%s", i, addr))
	}
	class := func(args ...string) []string {
		return append(append([]string{"-cp", filepath.Join(jars, "*")}, kafkaJVM...), args...)
	}
	var brokers []harness.Command
	for i := range replicas {
		config := fmt.Sprintf(kafkaConfig, i, addrs[i], addrs[replicas+i], strings.Join(voters, ","))
		java := harness.Command{Program: "java", Dir: filepath.Join(dir, fmt.Sprint(i)), Files: map[string]string{"kafka.properties": config}}
		java.Args = class("-XX:TieredStopAtLevel=1", "kafka.tools.StorageTool", "format", "-t", kafkaCluster, "-c", "kafka.properties")
		if _, err := java.Run(ctx); err != nil {
			return nil, fmt.Errorf("format the storage of a broker: %w", err)
		}
		java.Args = class("kafka.Kafka", "kafka.properties")
		brokers = append(brokers, java)
	}
	k.servers, err = harness.Start(ctx, k.ready, brokers...)
	return k.servers, err
}

func (k *kafka) ready(ctx context.Context) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(k.seeds...))
	if err != nil {
		return err
	}
	defer c.Close()
	brokers, err := kadm.NewClient(c).ListBrokers(ctx)
	if err == nil && len(brokers) < replicas {
		err = fmt.Errorf("only %d of %d brokers are up", len(brokers), replicas)
	}
	return err
}

func (k *kafka) open(ctx context.Context, name string, l load) (topic, error) {
	options := []kgo.Opt{
		kgo.SeedBrokers(k.seeds...), kgo.DefaultProduceTopic(name), kgo.RequiredAcks(kgo.AllISRAcks()),
	}
	if !l.events { // Random data does not shrink. Events get the client's default, Snappy.
		options = append(options, kgo.ProducerBatchCompression(kgo.NoCompression()))
	}
	if l.waits() {
		options = append(options, kgo.ProducerLinger(0))
	}
	if l.matched {
		options = append(options, kgo.MaxBufferedRecords(matchedInFlight))
	}
	c, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	var config map[string]*string
	if l.flushes {
		config = map[string]*string{"flush.messages": kadm.StringPtr("1")}
	}
	if _, err := kadm.NewClient(c).CreateTopic(ctx, int32(l.partitionsOr(k.partitions)), replicas, config, name); err != nil {
		c.Close()
		return nil, fmt.Errorf("create %s: %w", name, err)
	}
	// A client that finds a partition without a leader may wait for seconds before it asks again.
	t := &kafkaTopic{client: c, seeds: k.seeds, name: name, waits: l.waits() || l.awaitsBatches()}
	if err := k.servers.Await(ctx, time.Minute, t.ready); err != nil {
		return nil, errors.Join(err, t.drop(ctx))
	}
	return t, nil
}

// kafkaTopic is also the writer of all callers, as one client is meant to be.
type kafkaTopic struct {
	client *kgo.Client
	seeds  []string
	name   string
	waits  bool
	failed firstError
}

// ready returns nil if every partition has a leader. It uses a new client, which has cached no metadata.
func (t *kafkaTopic) ready(ctx context.Context) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(t.seeds...))
	if err != nil {
		return err
	}
	defer c.Close()
	ends, err := kadm.NewClient(c).ListEndOffsets(ctx, t.name)
	return errors.Join(err, ends.Error())
}

func (t *kafkaTopic) Writer(context.Context, int) (harness.Writer, error) { return t, nil }

func (t *kafkaTopic) Put(ctx context.Context, records []client.Record) error {
	if t.waits {
		return t.putAndWait(ctx, records)
	}
	for _, r := range records {
		t.client.Produce(ctx, kafkaRecord(r), t.answered)
	}
	return nil
}

func (t *kafkaTopic) putAndWait(ctx context.Context, records []client.Record) error {
	all := make([]*kgo.Record, len(records))
	for i, r := range records {
		all[i] = kafkaRecord(r)
	}
	return t.client.ProduceSync(ctx, all...).FirstErr()
}

func kafkaRecord(r client.Record) *kgo.Record {
	return &kgo.Record{Key: []byte(r.PartitionKey), Value: r.Data}
}

func (t *kafkaTopic) answered(_ *kgo.Record, err error) { t.failed.note(err) }

func (t *kafkaTopic) Flush(ctx context.Context) error {
	return errors.Join(t.client.Flush(ctx), t.failed.err())
}

func (t *kafkaTopic) drop(ctx context.Context) error {
	defer t.client.Close()
	_, err := kadm.NewClient(t.client).DeleteTopic(ctx, t.name)
	return err
}

func (t *kafkaTopic) readAll(ctx context.Context) (read harness.Tally, err error) {
	ends, err := kadm.NewClient(t.client).ListEndOffsets(ctx, t.name)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return read, err
	}
	var want int64
	ends.Each(func(o kadm.ListedOffset) { want += o.Offset })
	s, err := t.subscribe(ctx)
	if err != nil {
		return read, err
	}
	return readRecords(ctx, s, want)
}

// subscribe returns the cheapest kind of consumer: it joins no group and commits no offsets.
func (t *kafkaTopic) subscribe(context.Context) (harness.Subscriber, error) {
	c, err := kgo.NewClient(kgo.SeedBrokers(t.seeds...), kgo.ConsumeTopics(t.name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.WithPools(&consumerPools))
	return kafkaConsumer{c}, err
}

type kafkaConsumer struct{ client *kgo.Client }

func (c kafkaConsumer) Next(ctx context.Context, take func([]byte)) error {
	fetched := c.client.PollFetches(ctx)
	fetched.EachRecord(func(r *kgo.Record) {
		take(r.Value)
		r.Recycle()
	})
	return fetched.Err()
}

func (c kafkaConsumer) Close() error {
	c.client.Close()
	return nil
}
