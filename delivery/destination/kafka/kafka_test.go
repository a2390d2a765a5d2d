package kafka

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
)

// cluster is one of a program that speaks Kafka's protocol, with a topic of one partition.
type cluster struct {
	*kfake.Cluster

	mu      sync.Mutex
	mood    deliverytest.Mood
	release chan struct{}
}

func start(t *testing.T) *cluster {
	k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "events"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	c := &cluster{Cluster: k, release: make(chan struct{})}
	t.Cleanup(func() { c.Set(deliverytest.Well) })
	k.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		k.KeepControl()
		c.mu.Lock()
		mood, release := c.mood, c.release
		c.mu.Unlock()
		switch mood {
		case deliverytest.Hangs:
			k.SleepControl(func() { <-release })
		case deliverytest.Down:
			return refusal(r.(*kmsg.ProduceRequest)), nil, true
		}
		return nil, nil, false
	})
	return c
}

// refusal answers that there are not enough replicas.
func refusal(r *kmsg.ProduceRequest) kmsg.Response {
	out := r.ResponseKind().(*kmsg.ProduceResponse)
	for _, t := range r.Topics {
		topic := kmsg.NewProduceResponseTopic()
		topic.Topic, topic.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			one := kmsg.NewProduceResponseTopicPartition()
			one.Partition, one.ErrorCode = p.Partition, kerr.PolicyViolation.Code
			topic.Partitions = append(topic.Partitions, one)
		}
		out.Topics = append(out.Topics, topic)
	}
	return out
}

func (c *cluster) Set(m deliverytest.Mood) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mood == deliverytest.Hangs {
		close(c.release)
		c.release = make(chan struct{})
	}
	c.mood = m
}

func (c *cluster) Arrived(t *testing.T) (all []string) {
	r, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.ConsumeTopics("events"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for int64(len(all)) < c.PartitionInfo("events", 0).HighWatermark {
		fetched := r.PollFetches(ctx)
		if err := fetched.Err(); err != nil {
			t.Fatal(err)
		}
		fetched.EachRecord(func(r *kgo.Record) { all = append(all, string(r.Value)) })
	}
	return all
}

func TestDestination(t *testing.T) {
	deliverytest.Destination(t, deliverytest.Traits{NoLostAnswers: true}, func(t *testing.T) (destination.Destination, deliverytest.Sink) {
		c := start(t)
		d, err := New(&definition.Kafka{Servers: c.ListenAddrs(), Topic: "events", Compression: "SNAPPY"}, new(net.Dialer))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(d.Close)
		return d, c
	})
}

// A record that Kafka never takes is set aside, and the others arrive with their keys.
func TestLargeRecord(t *testing.T) {
	c := start(t)
	d, err := New(&definition.Kafka{Servers: c.ListenAddrs(), Topic: "events"}, new(net.Dialer))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	failed, err := d.Deliver(t.Context(), deliverytest.Batch([]string{"a", strings.Repeat("x", 2<<20), "b"}))
	if err != nil || len(failed) != 1 || failed[0].Again || failed[0].Record.Sequence.Position != 2 || failed[0].Code != "Kafka.MESSAGE_TOO_LARGE" {
		t.Errorf("%v, %+v", err, failed)
	}
	if got := c.Arrived(t); len(got) != 2 {
		t.Errorf("%d records have arrived", len(got))
	}
}

func TestPrivateCA(t *testing.T) {
	issuer := httptest.NewTLSServer(nil) // for its certificate, which is valid for 127.0.0.1
	issuer.Close()
	k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "events"), kfake.TLS(&tls.Config{Certificates: issuer.TLS.Certificates}))
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	for _, trusted := range []bool{false, true} {
		roots := x509.NewCertPool()
		if trusted {
			roots.AddCert(issuer.Certificate())
		}
		d, err := NewWithTLS(&definition.Kafka{Servers: k.ListenAddrs(), Topic: "events", TLS: true}, &net.Dialer{}, &tls.Config{RootCAs: roots})
		if err != nil {
			t.Fatal(err)
		}
		if err := d.client.Ping(t.Context()); (err == nil) != trusted {
			t.Errorf("trusted %t: %v", trusted, err)
		}
		if trusted {
			if failed, err := d.Deliver(t.Context(), deliverytest.Batch([]string{"1"})); err != nil || len(failed) > 0 {
				t.Errorf("%v, %+v", err, failed)
			}
		}
		d.Close()
	}
}
