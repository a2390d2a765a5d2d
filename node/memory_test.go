package node

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

func TestStreamsKeepTheirSharesWhenServicesHoldThePool(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, func(_ int, cfg *Config) { cfg.GRPC, cfg.Heap = testnet.Listen(t), memory.Least })
		ctx, n := testTime(t), c.nodes[0]
		c.create(ctx, "s", 3)
		connect := func() *client.Client {
			return c.client(n.Addr().GRPC, client.WithGivenNodes(), client.WithRetry(client.RetryPolicy{Attempts: 3, Base: time.Second, Max: time.Second}))
		}
		user := connect()
		putToEachShard := func() {
			for _, hashes := range stream.EvenRanges(3) {
				if _, err := user.Put(ctx, "s", client.Record{PartitionKey: "k", ExplicitHashKey: &hashes.Start, Data: testenv.Noise("", 1e6)}); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
		}
		cache := n.memory.Share(memory.RecordCache)
		for range 3 {
			putToEachShard()
		}
		cached := cache.Used()

		for _, each := range c.nodes {
			each.memory.Share(memory.SQL).Add(each.memory.Heap())
		}
		if time.Sleep(time.Second); cache.Used() >= cached || cache.Excess() > 0 {
			t.Errorf("the cache held %d bytes and still holds %d", cached, cache.Used())
		}
		var open []*client.Subscription
		// Subscriptions take less memory if this node becomes the leader, so there may be room again later.
		for began := time.Now(); time.Since(began) < 70*time.Second; time.Sleep(5 * time.Second) {
			open = subscribeUntilRefused(ctx, t, user, open)
		}
		if got := n.broker.Cluster().Health().Conditions(); len(got) != 1 || got[0].Kind != "memory_short" {
			t.Errorf("after a minute of refusals, the conditions are %v", got)
		}
		user = connect()
		putToEachShard()
		if _, err := open[0].Next(ctx); err != nil {
			t.Error(err)
		}
		for _, sub := range open {
			sub.Close()
		}
		if time.Sleep(time.Second); n.memory.Share(memory.Subscriptions).Used() != 0 {
			t.Error("closed subscriptions still count")
		}

		n.memory.Share(memory.PutStreams).Add(n.memory.Heap())
		if _, err := connect().Put(ctx, "s", client.Record{PartitionKey: "k"}); stream.CodeOf(err) != stream.CodeUnavailable || !strings.Contains(err.Error(), memory.Remedy) {
			t.Errorf("a put on a refused stream must be safe to retry, and name the remedy: %v", err)
		}

		// The remedy: with more memory, the node has room for the same services and for more subscriptions.
		c.edit = func(_ int, cfg *Config) { cfg.GRPC, cfg.Heap = testnet.Listen(t), 8*memory.Least }
		c.restart(0)
		n = c.nodes[0]
		n.memory.Share(memory.SQL).Add(memory.Least)
		user = connect()
		for range len(open) + 1 {
			sub, err := user.Subscribe(t.Context(), "s", stream.ShardName(0), client.Latest())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(sub.Close)
		}
	})
}

func TestAFullNodeServesItsSubscriptionsAfterItLosesLeadership(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var hang atomic.Bool
		c := startTrio(t, func(i int, cfg *Config) {
			if cfg.GRPC, cfg.Heap = testnet.Listen(t), memory.Least; i == 0 {
				cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
					conn, err := testnet.Dialer(t)(ctx, addr)
					if err != nil {
						return nil, err
					}
					return hangingConn{conn, &hang}, nil
				}
			}
		})
		ctx, n := testTime(t), c.nodes[0]
		c.create(ctx, "s", 1)
		group := c.groupWithShards(ctx)
		lead := func(leader *Node) {
			for !c.leads(ctx, leader, group) && ctx.Err() == nil {
				time.Sleep(100 * time.Millisecond)
			}
		}
		lead(n)
		n.memory.Share(memory.SQL).Add(n.memory.Heap())
		user := c.client(n.Addr().GRPC, client.WithGivenNodes(), client.WithRetry(client.RetryPolicy{Attempts: 1, Base: time.Second, Max: time.Second}))
		open := subscribeUntilRefused(ctx, t, user, nil)
		if len(open) < 200 {
			t.Fatalf("the leader admits only %d subscriptions", len(open))
		}
		lead(c.nodes[1])

		// The pause is longer than a client waits for a sign of life.
		for _, pause := range []time.Duration{time.Second, 40 * time.Second} {
			time.Sleep(pause)
			if _, err := user.Put(ctx, "s", client.Record{PartitionKey: pause.String()}); err != nil {
				t.Fatal(err)
			}
			put := time.Now()
			for i, sub := range open {
				b, err := sub.Next(ctx)
				if err != nil {
					t.Fatalf("subscription %d of %d: %v", i, len(open), err)
				}
				if got := slices.Collect(b.Records()); len(got) != 1 || got[0].PartitionKey != pause.String() {
					t.Fatalf("subscription %d got %v", i, got)
				}
			}
			if took := time.Since(put); took > 2*time.Second {
				t.Errorf("the record took %v to reach all subscribers", took)
			}
		}

		// Polls that hang must not delay the other work of their call, such as the answer to a start.
		open[len(open)-1].Close()
		time.Sleep(time.Second)
		hang.Store(true)
		defer hang.Store(false)
		time.Sleep(700 * time.Millisecond)
		soon, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		defer cancel()
		if _, err := user.Subscribe(soon, "invalid name", stream.ShardName(0), client.Latest()); stream.CodeOf(err) != stream.CodeValidation {
			t.Errorf("a start beside hanging polls: %v", err)
		}
	})
}

// hangingConn holds back what it receives while hang is set.
type hangingConn struct {
	net.Conn
	hang *atomic.Bool
}

func (c hangingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	for c.hang.Load() {
		time.Sleep(10 * time.Millisecond)
	}
	return n, err
}

// subscribeUntilRefused appends subscriptions to the first shard of stream "s".
func subscribeUntilRefused(ctx context.Context, t *testing.T, user *client.Client, open []*client.Subscription) []*client.Subscription {
	t.Helper()
	for len(open) < 100*16 { // 16 share the memory of one call
		sub, err := user.Subscribe(ctx, "s", stream.ShardName(0), client.Latest())
		if err != nil {
			if len(open) == 0 || !strings.Contains(err.Error(), "open subscriptions and no memory") {
				t.Fatalf("after %d subscriptions: %v", len(open), err)
			}
			return open
		}
		open = append(open, sub)
	}
	t.Fatal("subscriptions are not limited")
	return nil
}
