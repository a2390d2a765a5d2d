package node

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// shelf is all buckets, in memory.
type shelf struct {
	mu      sync.Mutex
	objects map[string]string
	mute    bool // objects are kept, and the answers lost
}

func (s *shelf) serve(_ int, cfg *Config) {
	cfg.Delivery.Buckets = func(string, string) (destination.Store, error) { return s, nil }
}

func (s *shelf) Put(_ context.Context, o destination.Object) error {
	var content strings.Builder
	if err := o.Write(&content); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[o.Name] = content.String()
	if s.mute {
		return errors.New("the answer is lost")
	}
	return nil
}

// with are the names of the objects that have a record.
func (s *shelf) with(record string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.objects)), func(name string) bool { return !strings.Contains(s.objects[name], record) })
}

// toPrefix is the definition of a delivery stream without a buffer.
func toPrefix(t *testing.T, prefix string) []byte {
	t.Helper()
	d := definition.Definition{S3: &definition.S3{Bucket: "b", Prefix: prefix, BufferMiB: 1, Compression: "UNCOMPRESSED"}}
	encoded, err := d.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

// deliver makes a delivery stream of a stream, whose objects have the prefix "first/".
func (c *trio) deliver(ctx context.Context, name string) {
	c.t.Helper()
	b := c.nodes[0].Broker()
	testenv.Eventually(c.t, "the delivery stream is ACTIVE", func() bool {
		d, err := b.LatestDelivery(ctx, name)
		if err != nil {
			_ = b.CreateDelivery(ctx, broker.DeliverySpec{Name: name, Source: name, Definition: toPrefix(c.t, "first/")}) // the next look tells
		}
		return d.Status == metadata.DeliveryActive
	})
	testenv.Eventually(c.t, "its consumer group has a start", func() bool {
		return slices.ContainsFunc(c.nodes[:], func(n *Node) bool {
			st, _ := n.delivery.Status(name)
			return st.Shards > 0
		})
	})
}

// store has a record stored, at least once.
func (c *trio) store(ctx context.Context, i int, name, key, record string) {
	c.t.Helper()
	testenv.Eventually(c.t, "a record is stored", func() bool {
		results, err := c.nodes[i].Broker().Put(ctx, name, []broker.PutRecord{{PartitionKey: key, Data: []byte(record)}})
		return err == nil && results[0].Err == nil
	})
}

// An object that may be stored keeps its name, however often its delivery stream is updated.
func TestUpdatesDuringAnOutage(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		s := &shelf{objects: map[string]string{}, mute: true}
		c := startTrio(t, s.serve)
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
		defer cancel()
		c.create(ctx, "s", 1)
		c.deliver(ctx, "s")
		c.store(ctx, 0, "s", "k", "<early>")
		testenv.Eventually(t, "an answer is lost", func() bool { return len(s.with("<early>")) > 0 })
		b := c.nodes[0].Broker()
		for i, prefix := range []string{"second/", "third/", "fourth/"} {
			testenv.Eventually(t, "it is updated", func() bool {
				_ = b.UpdateDelivery(ctx, "s", i+1, toPrefix(t, prefix)) // the look tells
				d, _ := b.LatestDelivery(ctx, "s")
				return int(d.Version) == i+2
			})
		}
		for _, n := range c.nodes {
			testenv.Eventually(t, "the node knows the last version", func() bool {
				st, _ := n.delivery.Status("s")
				return st.Version == 4
			})
		}
		s.mu.Lock()
		s.mute = false
		s.mu.Unlock()
		c.store(ctx, 0, "s", "k", "<late>")
		testenv.Eventually(t, "the next record arrives", func() bool { return len(s.with("<late>")) > 0 })

		// A put that was repeated is another record, in another batch.
		batches := map[string]string{}
		for _, name := range s.with("<early>") {
			id := name[len(name)-36:]
			if other, twice := batches[id]; twice {
				t.Errorf("one batch is %s and %s", other, name)
			}
			batches[id] = name
		}
		if names := s.with("<late>"); !strings.HasPrefix(names[0], "fourth/") {
			t.Errorf("a new batch is %s", names[0])
		}
	})
}
