//go:build faults

package java

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination/kafka"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

// Clients of the listener RELAYED are told to come back by the relay.
const brokerConfig = `process.roles=broker,controller
node.id=1
listeners=DIRECT://127.0.0.1:%[1]s,RELAYED://%[2]s,SIGNED://%[3]s,CONTROLLER://%[4]s
advertised.listeners=DIRECT://127.0.0.1:%[1]s,RELAYED://%[5]s,SIGNED://%[3]s
listener.security.protocol.map=DIRECT:PLAINTEXT,RELAYED:PLAINTEXT,SIGNED:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=DIRECT
controller.listener.names=CONTROLLER
controller.quorum.voters=1@%[4]s
sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512
listener.name.signed.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.signed.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
broker.session.timeout.ms=600000
initial.broker.registration.timeout.ms=600000
auto.create.topics.enable=false
log.retention.ms=-1
log.cleaner.enable=false
log.dirs=%[6]s
`

const user, password = "runnel", "sesame"

// broker is one of Apache Kafka.
type broker struct {
	*relay
	direct, signed string
	admin          *kgo.Client
}

func startBroker(t *testing.T) *broker {
	addrs, err := freeport.Addrs(3)
	if err != nil {
		t.Fatal(err)
	}
	b, dir := &broker{relay: newRelay(t), signed: addrs[1]}, t.TempDir()
	go b.serve(addrs[0])
	b.direct = deliverytest.Program(t, "java", "a JDK", func(port string) []string {
		file := filepath.Join(dir, "kafka.properties")
		config := fmt.Sprintf(brokerConfig, port, addrs[0], addrs[1], addrs[2], b.Addr(), filepath.Join(dir, "data"))
		if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
			t.Fatal(err)
		}
		known := fmt.Sprintf("=[name=%s,password=%s]", user, password)
		run(t, with(t, "kafka", "kafka.tools.StorageTool", "format", "-t", "cnVubmVsLXBlZXJzLTAwMA", "-c", file, "-S", "SCRAM-SHA-256"+known, "-S", "SCRAM-SHA-512"+known))
		return with(t, "kafka", "kafka.Kafka", file)
	})
	if b.admin, err = kgo.NewClient(kgo.SeedBrokers(b.direct)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.admin.Close)
	eventually(t, b.admin.Ping)
	return b
}

// topic has one partition.
type topic struct {
	*broker
	name string
}

// topic makes one. settings are each a name, = and a value.
func (b *broker) topic(t *testing.T, settings ...string) *topic {
	to := &topic{b, rand.Text()}
	to.create(t, settings...)
	return to
}

func (to *topic) create(t *testing.T, settings ...string) {
	one := kmsg.NewCreateTopicsRequestTopic()
	one.Topic, one.NumPartitions, one.ReplicationFactor = to.name, 1, 1
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		one.Configs = append(one.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	r := kmsg.NewPtrCreateTopicsRequest()
	r.Topics = append(r.Topics, one)
	eventually(t, func(ctx context.Context) error {
		answer, err := r.RequestWith(ctx, to.admin)
		if err == nil && answer.Topics[0].ErrorCode != kerr.TopicAlreadyExists.Code {
			err = kerr.ErrorForCode(answer.Topics[0].ErrorCode)
		}
		return err
	})
	to.length(t) // which is told when the partition is led
}

func (to *topic) length(t *testing.T) (records int) {
	last := kmsg.NewListOffsetsRequestTopicPartition()
	last.Timestamp = -1
	r := kmsg.NewPtrListOffsetsRequest()
	r.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: to.name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{last}}}
	eventually(t, func(ctx context.Context) error {
		answer, err := r.RequestWith(ctx, to.admin.SeedBrokers()[0])
		if err != nil {
			return err
		}
		said := answer.Topics[0].Partitions[0]
		records = int(said.Offset)
		return kerr.ErrorForCode(said.ErrorCode)
	})
	return records
}

func (to *topic) records(t *testing.T) (all []*kgo.Record) {
	c, err := kgo.NewClient(kgo.SeedBrokers(to.direct), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{to.name: {0: kgo.NewOffset().At(0)}}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for ctx, n := patient(t), to.length(t); len(all) < n; {
		fetched := c.PollFetches(ctx)
		if err := fetched.Err(); err != nil {
			t.Fatal(err)
		}
		all = append(all, fetched.Records()...)
	}
	return all
}

func (to *topic) Arrived(t *testing.T) (all []string) {
	for _, r := range to.records(t) {
		all = append(all, string(r.Value))
	}
	return all
}

// open leads to the topic, directly unless the definition has servers.
func (to *topic) open(t *testing.T, k definition.Kafka) *kafka.Destination {
	if k.Topic = to.name; k.Servers == nil {
		k.Servers = []string{to.direct}
	}
	d, err := kafka.New(&k, new(net.Dialer))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d
}
