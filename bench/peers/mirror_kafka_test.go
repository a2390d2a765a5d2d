package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// mirrorMakerConfig has the usual tuning for throughput: a task for each partition, large batches and fetches,
// and compression. It copies at least once, which is faster than with transactions.
const mirrorMakerConfig = `clusters=a,b
a.bootstrap.servers=%s
b.bootstrap.servers=%s
a->b.enabled=true
a->b.topics=backlog
b->a.enabled=false
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
replication.factor=3
tasks.max=8
refresh.topics.interval.seconds=3600
emit.heartbeats.enabled=false
emit.checkpoints.enabled=false
emit.offset-syncs.enabled=false
sync.topic.acls.enabled=false
sync.topic.configs.enabled=false
# The process is suspended while a backlog is put.
b.session.timeout.ms=120000
b.rebalance.timeout.ms=120000
b.request.timeout.ms=130000
b.offset.storage.partitions=1
b.status.storage.partitions=1
a.consumer.max.poll.records=5000
a.consumer.max.partition.fetch.bytes=4194304
a.consumer.receive.buffer.bytes=-1
b.producer.batch.size=524288
b.producer.linger.ms=50
b.producer.enable.idempotence=true
b.producer.max.in.flight.requests.per.connection=5
b.producer.compression.type=snappy
b.producer.send.buffer.bytes=-1
`

// mirrorMaker is one MirrorMaker 2 process between two Kafka clusters that sync every write.
type mirrorMaker struct {
	b              *testing.B
	ctx            context.Context
	source, target *kafkaTopic
	process, all   harness.Servers
	copied         int64 // records
}

func startMirrorMaker(b *testing.B) *mirrorMaker {
	m := &mirrorMaker{b: b, ctx: b.Context()}
	jars, err := filepath.Abs(*mirrorJars)
	must(b, err)
	for _, side := range []**kafkaTopic{&m.source, &m.target} {
		k := &kafka{jars: filepath.Join(jars, "kafka")}
		servers, err := k.start(m.ctx, b.TempDir())
		must(b, err)
		b.Cleanup(servers.Kill)
		t, err := k.open(m.ctx, "backlog", mirrorLoad)
		must(b, err)
		*side, m.all = t.(*kafkaTopic), append(m.all, servers...)
		b.Cleanup((*side).client.Close)
	}
	probe, err := mirrorLoad.fill(m.ctx, m.source, 1)
	must(b, err)
	m.process, err = harness.Start(m.ctx, func(context.Context) error {
		if m.stored() < probe.Records {
			return errors.New("the first records have not been copied")
		}
		return nil
	}, harness.Command{
		Program: "java", Dir: b.TempDir(),
		Files: map[string]string{"mm2.properties": fmt.Sprintf(mirrorMakerConfig, strings.Join(m.source.seeds, ","), strings.Join(m.target.seeds, ","))},
		Args: slices.Concat([]string{"-cp", filepath.Join(jars, "mirrormaker", "*")}, kafkaJVM,
			[]string{"-Xms2G", "-Xmx2G", "org.apache.kafka.connect.mirror.MirrorMaker", "mm2.properties", "--clusters", "b"}),
	})
	must(b, err)
	b.Cleanup(m.process.Kill)
	m.all, m.copied = append(m.all, m.process...), probe.Records
	for range *mirrorWarmUps {
		before := m.all.CompilerCPU()
		fmt.Printf("warm-up of MirrorMaker 2: %.0f records/s, %v of JIT compilation\n", m.copy().rate, m.all.CompilerCPU()-before)
	}
	return m
}

// copy builds a backlog while the process is suspended, so that it keeps its compiled code and its tasks.
func (m *mirrorMaker) copy() copied {
	must(m.b, m.process.Signal(syscall.SIGSTOP))
	backlog, err := mirrorLoad.fill(m.ctx, m.source, *mirrorBacklog)
	must(m.b, errors.Join(err, m.process.Signal(syscall.SIGCONT)))
	c := timeCopy(m.b, m.all, backlog.Records, m.stored)
	if stored := m.stored(); stored != backlog.Records {
		m.b.Fatalf("MirrorMaker 2 has stored %d copies of %d records", stored, backlog.Records)
	}
	m.copied += backlog.Records
	return c
}

// stored returns the number of records that the target has got since the last copy.
func (m *mirrorMaker) stored() (records int64) {
	ends, err := kadm.NewClient(m.target.client).ListEndOffsets(m.ctx, m.target.name)
	must(m.b, errors.Join(err, ends.Error()))
	ends.Each(func(o kadm.ListedOffset) { records += o.Offset })
	return records - m.copied
}
