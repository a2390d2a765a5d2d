package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

// asked notes which nodes a client asks for records.
type asked struct {
	mu    sync.Mutex
	addrs map[string][]string // by method
}

func (a *asked) note(method string, cc *grpc.ClientConn) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.addrs == nil {
		a.addrs = map[string][]string{}
	}
	a.addrs[method] = append(a.addrs[method], cc.Target())
}

// last is the last n of those that were asked.
func (a *asked) last(method string, n int) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := a.addrs[method]
	return slices.Clone(all[max(0, len(all)-n):])
}

func (a *asked) option() client.Option {
	return client.WithDialOptions(
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			a.note(method, cc)
			return call(ctx, method, req, reply, cc, opts...)
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			a.note(method, cc)
			return open(ctx, desc, cc, method, opts...)
		}))
}

const (
	subscribeMethod = "/runnel.v1.SubscriptionService/SubscribeShards"
	readMethod      = "/runnel.v1.RecordService/ReadRecords"
)

// cluster is three nodes with a stream of one shard.
type cluster struct {
	t     *testing.T
	nodes []*testcluster.Node
	admin *client.Client
	writer
}

func startCluster(t *testing.T) *cluster {
	nodes := testcluster.StartCluster(t, 3)
	c := &cluster{t: t, nodes: nodes, admin: nodes[1].Client(t)}
	testcluster.Create(t, c.admin, "s", 1)
	c.writer.c = c.admin
	return c
}

// leader is the node that leads the shard, and its group; nil if nobody is known to.
func (c *cluster) leader(ctx context.Context) (*testcluster.Node, uint32) {
	shards, leaders := c.nodes[1].Broker().Route(ctx, "s")
	for _, n := range c.nodes {
		if len(leaders) > 0 && n.ID() == leaders[0] {
			return n, shards[0].Group
		}
	}
	return nil, 0
}

// handOver has a node lead the shard.
func (c *cluster) handOver(ctx context.Context, to *testcluster.Node) {
	c.t.Helper()
	testenv.Eventually(c.t, "node "+to.ID()+" leads", func() bool {
		now, group := c.leader(ctx)
		if now != nil && now != to {
			_ = c.admin.Transfer(ctx, group, to.ID()) // asked again until it is done
		}
		return now == to
	})
}

// with tells whether the last call of a method went to who leads.
func (c *cluster) with(ctx context.Context, calls *asked, method string) bool {
	leader, _ := c.leader(ctx)
	return leader != nil && slices.Equal(calls.last(method, 1), []string{leader.Addr()})
}

// heard is what a subscriber has, whose records are numbered by who puts them.
type heard struct {
	mu    sync.Mutex
	times map[string]int
	last  map[string]stream.Position // by shard
	wrong error
}

// follow reads the shards of a stream until stop.
func follow(ctx context.Context, t *testing.T, c *client.Client, opts ...client.SubscribeOption) (h *heard, stop func()) {
	t.Helper()
	h = &heard{times: map[string]int{}, last: map[string]stream.Position{}}
	f, err := c.Follow(ctx, "s", client.Horizon(), opts...)
	if err != nil {
		t.Fatal(err)
	}
	var reading sync.WaitGroup
	reading.Go(func() {
		for {
			b, err := f.Next(ctx)
			if err != nil {
				return
			}
			h.take(b)
		}
	})
	return h, func() { f.Close(); reading.Wait() }
}

func (h *heard) take(b *client.Batch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for r := range b.Records() {
		h.times[string(r.Data)]++
		if last := h.last[b.Shard]; r.Sequence.Position <= last {
			h.wrong = fmt.Errorf("%s: %d came after %d", b.Shard, r.Sequence.Position, last)
		}
		h.last[b.Shard] = r.Sequence.Position
	}
}

// exactly tells whether all these records have come; it is an error if one came twice.
func (h *heard) exactly(want []string) (bool, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for data, times := range h.times {
		if times > 1 {
			return false, fmt.Errorf("record %s came %d times", data, times)
		}
	}
	return !slices.ContainsFunc(want, func(data string) bool { return h.times[data] == 0 }), h.wrong
}

// writer puts records and remembers them.
type writer struct {
	c      *client.Client
	stored []string
	next   int
}

func (w *writer) put(ctx context.Context, t *testing.T) {
	t.Helper()
	for range 5 {
		data := fmt.Sprint(w.next)
		w.next++
		if _, err := w.c.Put(ctx, "s", client.Record{PartitionKey: data, Data: []byte(data)}); err == nil {
			w.stored = append(w.stored, data)
		} else if ctx.Err() != nil {
			t.Fatal(err)
		}
	}
}

// until puts some records and waits until they have come, again and again, until something holds.
func (w *writer) until(ctx context.Context, t *testing.T, what string, h *heard, holds func() bool) {
	t.Helper()
	all := true
	testenv.Eventually(t, what, func() bool {
		if all {
			w.put(ctx, t)
		}
		var err error
		if all, err = h.exactly(w.stored); err != nil {
			t.Fatal(err)
		}
		return all && holds()
	})
}

// Subscriptions and reads go to who leads their shard, and after him when he hands over;
// each record comes once, and in order.
func TestReadersFollowTheLeader(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		trio := startCluster(t)
		first := trio.nodes[0]
		if _, err := first.Broker().RegisterConsumer(ctx, "s", "reader", nil); err != nil {
			t.Fatal(err)
		}
		var calls, consumers, replicas asked
		c := first.Client(t, calls.option())
		anybody, stop := follow(ctx, t, c)
		defer stop()
		consumer, stop := follow(ctx, t, first.Client(t, consumers.option()), client.AsConsumer("reader"))
		defer stop()
		replica, stop := follow(ctx, t, first.Client(t, replicas.option()), client.FromReplicas(time.Minute))
		defer stop()

		for _, i := range []int{2, 0, 1} {
			trio.handOver(ctx, trio.nodes[i])
			trio.until(ctx, t, "the subscription is with the leader", anybody, func() bool { return trio.with(ctx, &calls, subscribeMethod) })
			trio.until(ctx, t, "the consumer is with the leader", consumer, func() bool { return trio.with(ctx, &consumers, subscribeMethod) })
			trio.until(ctx, t, "a replica serves", replica, func() bool { return true })
			trio.until(ctx, t, "reads go to the leader", anybody, func() bool {
				read := 0
				for _, err := range c.ReadShard(ctx, "s", stream.ShardName(0), client.Horizon()) {
					if err != nil {
						t.Fatal(err)
					}
					read++
				}
				return read >= len(trio.stored) && trio.with(ctx, &calls, readMethod)
			})
		}
		if n := len(replicas.last(subscribeMethod, 100)); n != 1 {
			t.Errorf("who reads replicas has subscribed %d times", n)
		}
	})
}

// Who can reach one node only has everything from there, whoever leads.
func TestReadersWithOneNode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		trio := startCluster(t)
		var calls asked
		only := trio.nodes[0].Addr()
		c := trio.nodes[0].Client(t, calls.option(), client.WithDialOptions(grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			if addr != only {
				return nil, errors.New("no way there")
			}
			return testnet.Dialer(t)(ctx, addr)
		})))
		h, stop := follow(ctx, t, c)
		defer stop()
		for _, i := range []int{1, 0, 2} {
			trio.handOver(ctx, trio.nodes[i])
			trio.until(ctx, t, "everything comes", h, func() bool { return true })
		}
		for _, addr := range calls.last(subscribeMethod, 100) {
			if addr != only {
				t.Errorf("it subscribed at %s", addr)
			}
		}
	})
}

// A subscriber who takes what is stale is served by the follower that he asks, and is told how stale.
func TestFollowerServesAndTellsHowStale(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const maxStale = time.Minute
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		c := startCluster(t)
		sub, err := c.nodes[2].Client(t).Subscribe(ctx, "s", stream.ShardName(0), client.Horizon(), client.FromReplicas(maxStale))
		if err != nil {
			t.Fatal(err)
		}
		defer sub.Close()
		h := &heard{times: map[string]int{}, last: map[string]stream.Position{}}
		for stale := int64(0); stale == 0; { // at first it does not know how far the leader is, and reads there
			time.Sleep(10 * time.Millisecond) // staleness is measured in time
			c.handOver(ctx, c.nodes[0])
			c.put(ctx, t)
			for all := false; !all; {
				b, err := sub.Next(ctx)
				if err != nil {
					t.Fatalf("no batch has said how stale it is: %v", err)
				}
				h.take(b)
				if stale = max(stale, b.MillisStale); stale > maxStale.Milliseconds() {
					t.Fatalf("a batch is %d ms stale", stale)
				}
				if all, err = h.exactly(c.stored); err != nil {
					t.Fatal(err)
				}
			}
		}
	})
}
