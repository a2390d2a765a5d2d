package node

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

// followed is what one follower got.
type followed struct {
	mu    sync.Mutex
	times map[int]int    // that each record came
	last  map[string]int // of each key
	wrong error
}

func (f *followed) take(b *client.Batch) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for r := range b.Records() {
		n, err := strconv.Atoi(string(r.Data))
		if last, ok := f.last[r.PartitionKey]; err != nil || ok && n <= last {
			f.wrong = fmt.Errorf("record %q of key %s follows on %d", r.Data, r.PartitionKey, last)
		}
		f.times[n]++
		f.last[r.PartitionKey] = n
	}
}

// has tells whether everything came.
func (f *followed) has(want []int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range want {
		if f.times[n] == 0 {
			return false
		}
	}
	return true
}

func (f *followed) follow(ctx context.Context, t *testing.T, c *client.Client, opts ...client.SubscribeOption) func() {
	f.times, f.last = map[int]int{}, map[string]int{}
	follower, err := c.Follow(ctx, "s", client.Horizon(), opts...)
	if err != nil {
		t.Fatal(err)
	}
	var reading sync.WaitGroup
	reading.Go(func() {
		for {
			b, err := follower.Next(ctx)
			if err != nil {
				if ctx.Err() == nil && stream.CodeOf(err) != stream.CodeUnavailable {
					t.Errorf("the follower ended: %v", err)
				}
				return
			}
			f.take(b)
		}
	})
	return func() { follower.Close(); reading.Wait() }
}

// Subscriptions of every kind bring each record once and a key's in order, while nodes are
// restarted and a shard is split.
func TestSubscriptionsGoOn(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		addrs := []string{testnet.Addr(t), testnet.Addr(t), testnet.Addr(t)}
		c := startTrio(t, func(i int, cfg *Config) {
			l, err := testnet.ListenAt(t, addrs[i])
			if err != nil {
				t.Error(err)
				return
			}
			cfg.GRPC, cfg.Broker.Advertised.GRPC = l, addrs[i]
		})
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		c.create(ctx, "s", 2)
		if _, err := c.nodes[1].Broker().RegisterConsumer(ctx, "s", "reader", nil); err != nil {
			t.Fatal(err)
		}
		cl := c.client(addrs[0]+","+addrs[1]+","+addrs[2], client.WithTimeout(time.Minute))
		kinds := map[string][]client.SubscribeOption{
			"anybody": nil, "a consumer": {client.AsConsumer("reader")}, "of replicas": {client.FromReplicas(10 * time.Second)},
		}
		all := map[string]*followed{}
		for name, opts := range kinds {
			all[name] = &followed{}
			defer all[name].follow(ctx, t, cl, opts...)()
		}
		var want []int
		next := 0
		put := func() {
			t.Helper()
			for stored := 0; stored < 50 && ctx.Err() == nil; next++ { // one whose outcome is unknown is another record
				if _, err := cl.Put(ctx, "s", client.Record{PartitionKey: fmt.Sprint(next % 7), Data: strconv.AppendInt(nil, int64(next), 10)}); err == nil {
					want = append(want, next)
					stored++
				}
			}
		}
		put()
		c.restart(0)
		put()
		if err := c.nodes[2].Broker().SplitShard(ctx, "s", stream.ShardName(0), stream.HashKey{Hi: 1 << 60}); err != nil {
			t.Fatal(err)
		}
		put()
		c.restart(1)
		put()
		for name, f := range all {
			testenv.Eventually(t, name+" has everything", func() bool { return f.has(want) })
			f.mu.Lock()
			for n, times := range f.times {
				if times != 1 {
					t.Errorf("%s got record %d %d times", name, n, times)
				}
			}
			if f.wrong != nil {
				t.Errorf("%s: %v", name, f.wrong)
			}
			f.mu.Unlock()
		}
	})
}
