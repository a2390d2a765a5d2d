//go:build faults

package java

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
)

func TestKafka(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	var all sync.WaitGroup // most of their time is that of a client which waits to try again
	for name, try := range map[string]func(*testing.T){
		"suite": b.suite, "compressions": b.compressions, "small messages": b.smallMessages, "compacted": b.compacted, "beside others": b.besideOthers,
		"no topic": b.noTopic, "no broker": b.noBroker, "SCRAM-SHA-256": b.signIn("SCRAM-SHA-256"), "SCRAM-SHA-512": b.signIn("SCRAM-SHA-512"),
	} {
		all.Go(func() { t.Run(name, try) })
	}
	all.Wait()
}

func (b *broker) suite(t *testing.T) {
	poison := strings.Repeat("x", 300<<10) // which only the broker knows to be too large
	deliverytest.Destination(t, deliverytest.Traits{Poison: poison}, func(t *testing.T) (destination.Destination, deliverytest.Sink) {
		to := b.topic(t, "max.message.bytes=200000")
		r := &relayed{byNumber: byNumber{to}, t: t, to: to.open(t, definition.Kafka{Servers: []string{b.Addr().String()}})}
		r.Set(deliverytest.Well)
		return r, r
	})
}

// byNumber is a topic whose order does not count: records that were refused with others and are
// sent again may have been overtaken.
type byNumber struct{ *topic }

func (s byNumber) Arrived(t *testing.T) []string {
	number := func(text string) (n int) {
		_, _ = fmt.Sscanf(text, `{"n":%d`, &n) // others come first
		return n
	}
	all := s.topic.Arrived(t)
	slices.SortStableFunc(all, func(a, b string) int { return number(a) - number(b) })
	return all
}

// relayed is a topic behind the relay, and what delivers to it.
type relayed struct {
	byNumber
	t    *testing.T
	to   destination.Destination
	mood deliverytest.Mood
	ill  bool // it has been
}

func (r *relayed) Set(m deliverytest.Mood) {
	r.mood, r.ill = m, r.ill || m != deliverytest.Well
	r.relay.Set(m)
}

func (r *relayed) Deliver(ctx context.Context, b *destination.Batch) (failed []destination.Failure, err error) {
	if r.mood == deliverytest.Lost { // the client would ask again for as long as an attempt may take
		ctx, cancel := context.WithCancel(ctx)
		var attempt sync.WaitGroup
		attempt.Go(func() { failed, err = r.to.Deliver(ctx, b) })
		eventually(r.t, func(context.Context) error {
			if r.length(r.t) == 0 {
				return errors.New("nothing is stored")
			}
			return nil
		})
		cancel()
		attempt.Wait()
		return failed, err
	}
	failed, err = r.to.Deliver(ctx, b)
	for r.ill && r.mood == deliverytest.Well && len(failed) > 0 && ctx.Err() == nil { // behind records of an attempt that was given up
		failed, err = r.to.Deliver(ctx, b)
	}
	return failed, err
}

// mustRefuse checks that nothing is stored and all can come again, elsewhere too.
func mustRefuse(t *testing.T, d destination.Destination, code string) {
	t.Helper()
	failed, err := d.Deliver(patient(t), deliverytest.Batch(deliverytest.Records(0, 3)))
	if err != nil || len(failed) != 3 {
		t.Fatalf("%v, %+v", err, failed)
	}
	for _, f := range failed {
		if !f.Again || !f.Refused || f.Code != code {
			t.Errorf("%+v", f)
		}
	}
}

// The broker unpacks what it gets, to check it. Keys and times are those of the records.
func (b *broker) compressions(t *testing.T) {
	for codec, name := range definition.KafkaCompressions { // in the order of the protocol
		to, texts := b.topic(t), deliverytest.Records(0, 500)
		mustTake(t, to.open(t, definition.Kafka{Compression: name}), texts)
		mustHave(t, to, texts)
		packed := false // the client leaves a few records as they are
		for i, r := range to.records(t) {
			packed = packed || int(r.Attrs.CompressionType()) == codec
			if string(r.Key) != fmt.Sprint(i) || r.Timestamp.UnixMilli() != 1_700_000_000_000 {
				t.Fatalf("%s: record %d has key %q and is of %v", name, i, r.Key, r.Timestamp)
			}
		}
		if !packed {
			t.Errorf("nothing is compressed by %s", name)
		}
	}
}

// The limit of a topic is one of requests: records that keep to it arrive, however many they are.
func (b *broker) smallMessages(t *testing.T) {
	to, texts := b.topic(t, "max.message.bytes=10000"), deliverytest.Records(0, 3000)
	mustTake(t, to.open(t, definition.Kafka{}), texts)
	mustHave(t, byNumber{to}, texts)
}

// keyless is a batch whose records "no key" have none, and whose empty ones are nil.
func keyless(texts ...string) *destination.Batch {
	batch := deliverytest.Batch(texts)
	all := batch.Records
	batch.Records = func(yield func(destination.Record, error) bool) {
		for r, err := range all {
			switch string(r.Data) {
			case "no key":
				r.PartitionKey = ""
			case "":
				r.Data = nil
			}
			if !yield(r, err) {
				return
			}
		}
	}
	return batch
}

// A compacted topic takes no record without a key. An empty record is not the end of its key.
func (b *broker) compacted(t *testing.T) {
	to, batch := b.topic(t, "cleanup.policy=compact"), keyless("a", "no key", "", "b")
	failed, err := to.open(t, definition.Kafka{}).Deliver(patient(t), batch)
	if err != nil || len(failed) != 1 || failed[0].Record.Sequence.Position != 2 || failed[0].Again || failed[0].Code != "Kafka.INVALID_RECORD" {
		t.Errorf("%v, %+v", err, failed)
	}
	if got := to.Arrived(t); !slices.Equal(slices.Sorted(slices.Values(got)), []string{"", "a", "b"}) {
		t.Errorf("arrived: %q", got)
	}
	if slices.ContainsFunc(to.records(t), func(r *kgo.Record) bool { return r.Value == nil }) {
		t.Error("an empty record has become a tombstone")
	}
}

// The records of one shard are not given up for those of another that go at the same time.
func (b *broker) besideOthers(t *testing.T) {
	to, texts := b.topic(t, "cleanup.policy=compact"), deliverytest.Records(0, 50)
	d, ctx := to.open(t, definition.Kafka{}), patient(t)
	var shards sync.WaitGroup
	for _, text := range texts {
		shards.Go(func() {
			if failed, err := d.Deliver(ctx, keyless(text, "no key")); err != nil || len(failed) != 1 || failed[0].Again {
				t.Errorf("%v, %+v", err, failed)
			}
		})
	}
	shards.Wait()
	mustHave(t, byNumber{to}, texts)
}

func (b *broker) noTopic(t *testing.T) {
	to, texts := &topic{b, "later"}, deliverytest.Records(0, 3)
	d := to.open(t, definition.Kafka{})
	mustRefuse(t, d, "Kafka.UNKNOWN_TOPIC_OR_PARTITION")
	to.create(t)
	eventually(t, func(ctx context.Context) error { // the client may remember
		failed, err := d.Deliver(ctx, deliverytest.Batch(texts))
		if len(failed) > 0 {
			return errors.New(failed[0].Message)
		}
		return err
	})
	mustHave(t, to, texts)
}

func (b *broker) noBroker(t *testing.T) {
	const nobody = "127.0.0.1:1"
	mustRefuse(t, b.topic(t).open(t, definition.Kafka{Servers: []string{nobody}}), "Kafka.ConnectionFailed")
}

func (b *broker) signIn(mechanism string) func(*testing.T) {
	return func(t *testing.T) {
		to, texts := b.topic(t), deliverytest.Records(0, 3)
		k := definition.Kafka{Servers: []string{b.signed}, Mechanism: mechanism, User: user, Password: "wrong"}
		mustRefuse(t, to.open(t, k), "Kafka.SASL_AUTHENTICATION_FAILED")
		k.Password = password
		mustTake(t, to.open(t, k), texts)
		mustHave(t, to, texts)
	}
}
