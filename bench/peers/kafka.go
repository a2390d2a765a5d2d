package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

// kafka is a cluster of three brokers that are controllers too, and flush every batch.
type kafka struct {
	jars       string // directory
	partitions int

	seeds []string
}

func (k *kafka) setup() string {
	version := "unknown version"
	if found, _ := filepath.Glob(filepath.Join(k.jars, "kafka-server-4*.jar")); len(found) == 1 {
		version = strings.TrimSuffix(strings.TrimPrefix(filepath.Base(found[0]), "kafka-server-"), ".jar")
	}
	return fmt.Sprintf("Apache Kafka %s, 3 replicas of %d partitions, log.flush.interval.messages=1, min.insync.replicas=2; franz-go, idempotent, acks=all", version, k.partitions)
}

const kafkaConfig = `process.roles=broker,controller
node.id=%d
listeners=PLAINTEXT://%s,CONTROLLER://%s
advertised.listeners=PLAINTEXT://%[2]s
controller.listener.names=CONTROLLER
controller.quorum.voters=%[4]s
log.dirs=data
log.flush.interval.messages=1
min.insync.replicas=2
log.segment.delete.delay.ms=0
offsets.topic.replication.factor=3
`

// What Kafka's own start script gives a broker.
var kafkaJVM = strings.Fields("-Xmx1G -Xms1G -server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 -XX:+ExplicitGCInvokesConcurrent -Djava.awt.headless=true")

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
	return harness.Start(ctx, k.ready, brokers...)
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
	c, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	var config map[string]*string
	if l.replays() { // the puts are not measured, and a sync for each partition would take minutes
		config = map[string]*string{"flush.messages": kadm.StringPtr("1000000000")}
	}
	if _, err := kadm.NewClient(c).CreateTopic(ctx, int32(cmp.Or(l.partitions, k.partitions)), replicas, config, name); err != nil {
		c.Close()
		return nil, fmt.Errorf("create %s: %w", name, err)
	}
	return &kafkaTopic{client: c, seeds: k.seeds, name: name, waits: l.waits()}, nil
}

// kafkaTopic is also the writer of all callers, as one client is meant to be.
type kafkaTopic struct {
	client *kgo.Client
	seeds  []string
	name   string
	waits  bool
	failed firstError
}

func (t *kafkaTopic) Writer(context.Context, int) (harness.Writer, error) { return t, nil }

func (t *kafkaTopic) Put(ctx context.Context, records []client.Record) error {
	for _, r := range records {
		one := &kgo.Record{Key: []byte(r.PartitionKey), Value: r.Data}
		if t.waits {
			if err := t.client.ProduceSync(ctx, one).FirstErr(); err != nil {
				return err
			}
			continue
		}
		t.client.Produce(ctx, one, t.answered)
	}
	return nil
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
	c, err := kgo.NewClient(kgo.SeedBrokers(t.seeds...), kgo.ConsumeTopics(t.name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return read, err
	}
	defer c.Close()
	for read.Records < want {
		fetched := c.PollFetches(ctx)
		if err := errors.Join(fetched.Err(), ctx.Err()); err != nil {
			return read, err
		}
		fetched.EachRecord(func(r *kgo.Record) { read.Count(r.Value) })
	}
	return read, nil
}
