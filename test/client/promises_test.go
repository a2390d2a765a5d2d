package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/client/internal/testlink"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func aMinute(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// fill puts n records whose data is tag into stream "s".
func fill(t *testing.T, c *client.Client, tag string, n int) []client.PutResult {
	t.Helper()
	records := make([]client.Record, n)
	for i := range records {
		records[i] = client.Record{PartitionKey: fmt.Sprint("k", i), Data: []byte(tag)}
	}
	results, err := c.PutMany(t.Context(), "s", records)
	must(t, err)
	return results
}

func recreate(t *testing.T, c *client.Client, shards int) {
	t.Helper()
	must(t, c.DeleteStream(t.Context(), "s"))
	must(t, c.WaitDeleted(t.Context(), "s"))
	testcluster.Create(t, c, "s", shards)
}

func reshard(t *testing.T, c *client.Client, shards int) {
	t.Helper()
	_, err := c.UpdateShardCount(t.Context(), "s", shards)
	must(t, err)
	_, err = c.WaitActive(t.Context(), "s")
	must(t, err)
}

type reader interface {
	Next(context.Context) (*client.Batch, error)
}

// next returns the data of at least n more records.
func next(t *testing.T, r reader, n int) (data []string) {
	t.Helper()
	for len(data) < n {
		b, err := r.Next(aMinute(t))
		must(t, err)
		for r := range b.Records() {
			data = append(data, string(r.Data))
		}
	}
	return data
}

func TestAnyCallDiscoversTheCluster(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		admin := nodes[1].Client(t)
		testcluster.Create(t, admin, "s", 1)
		iterator, err := admin.Iterator(t.Context(), "s", stream.ShardName(0), client.Horizon())
		must(t, err)
		ctx := t.Context()
		uses := map[string]func(*client.Client) error{
			"DescribeStream": func(c *client.Client) error { _, err := c.DescribeStream(ctx, "s"); return err },
			"Heartbeat": func(c *client.Client) error {
				_, err := c.Heartbeat(ctx, "s", client.Heartbeat{Group: "g", Member: "m"})
				return err
			},
			"Read":       func(c *client.Client) error { _, _, err := c.Read(ctx, iterator, 1); return err },
			"ListGroups": func(c *client.Client) error { _, _, err := c.ListGroups(ctx, "s", "", 0); return err },
			"a service": func(c *client.Client) error {
				_, err := c.Caps().ListCaps(ctx, &runnelv1.ListCapsRequest{})
				return err
			},
		}
		clients := map[string]*client.Client{}
		for name, use := range uses {
			clients[name] = nodes[0].Client(t)
			must(t, use(clients[name]))
		}
		time.Sleep(time.Second)
		nodes[0].Stop()
		time.Sleep(10 * time.Second)
		for name, use := range uses {
			if err := use(clients[name]); err != nil {
				t.Errorf("%s after the only given node has stopped: %v", name, err)
			}
		}
	})
}

// A frozen node keeps its connection. It may cost a client one attempt, but not the next one too.
func TestAFrozenNodeCostsOneAttempt(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		link := testlink.New(testnet.Dialer(t))
		c := nodes[0].Client(t, link.Option(), client.WithAttemptTimeout(time.Second))
		testcluster.Create(t, c, "s", 1)
		time.Sleep(time.Second)
		link.Freeze(nodes[0].Addr())
		defer link.Heal()
		began := time.Now()
		_, err := c.DescribeStream(t.Context(), "s")
		if took := time.Since(began); err != nil || took > 1500*time.Millisecond {
			t.Errorf("the call took %v: %v", took, err)
		}
	})
}

func TestWithTimeoutHoldsForEveryCall(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		ctx, one := t.Context(), []client.Record{{PartitionKey: "k"}}
		for name, call := range map[string]func(*client.Client) error{
			"Put": func(c *client.Client) error { _, err := c.Put(ctx, "s", one[0]); return err },
			"a large Put": func(c *client.Client) error {
				_, err := c.Put(ctx, "s", client.Record{PartitionKey: "k", Data: make([]byte, 600<<10)})
				return err
			},
			"PutMany":  func(c *client.Client) error { _, err := c.PutMany(ctx, "s", one); return err },
			"PutBatch": func(c *client.Client) error { _, err := c.PutBatch(ctx, "s", one); return err },
			"PutOnce": func(c *client.Client) error {
				_, err := c.PutOnce(ctx, "s", stream.Once{Producer: stream.ProducerID{1}, Sequence: 1}, one)
				return err
			},
			"Subscribe": func(c *client.Client) error {
				_, err := c.Subscribe(ctx, "s", stream.ShardName(0), client.Latest())
				return err
			},
			"Follow":     func(c *client.Client) error { _, err := c.Follow(ctx, "s", client.Latest()); return err },
			"WaitActive": func(c *client.Client) error { _, err := c.WaitActive(ctx, "s"); return err },
		} {
			link := testlink.New(testnet.Dialer(t))
			c := n.Client(link.Option(), client.WithTimeout(2*time.Second))
			fill(t, c, "connects", 1)
			link.Freeze()
			began := time.Now()
			if err := call(c); !stream.CodeOf(err).Retryable() || time.Since(began) != 2*time.Second {
				t.Errorf("%s returned after %v, want 2s: %v", name, time.Since(began), err)
			}
			link.Heal()
		}
	})
}

// The puts share a message, but each has its own timeout.
func TestWithTimeoutHoldsForEachSharedPut(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		link := testlink.New(testnet.Dialer(t))
		c := n.Client(link.Option(), client.WithTimeout(2*time.Second))
		fill(t, c, "connects", 1)
		link.Freeze()
		healed := time.Now().Add(4 * time.Second)
		time.AfterFunc(time.Until(healed), link.Heal)
		var puts sync.WaitGroup
		for range 6 {
			puts.Go(func() {
				late := time.Now().Add(2 * time.Second)
				_, err := c.Put(t.Context(), "s", client.Record{PartitionKey: "k"})
				if late.Before(healed) && (err == nil || !time.Now().Equal(late)) || late.After(healed) && err != nil {
					t.Errorf("a put returned %v before its timeout: %v", time.Until(late), err)
				}
			})
			time.Sleep(700 * time.Millisecond)
		}
		puts.Wait()
	})
}

// A subscription has no time limit, and resumes at the next record.
func TestSubscriptionsOutliveTimeoutsAndOutages(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		link := testlink.New(testnet.Dialer(t))
		c := n.Client(link.Option(), client.WithTimeout(time.Second))
		sub, err := c.Subscribe(t.Context(), "s", stream.ShardName(0), client.Latest(), client.WithIdle(), client.WithCredit(1))
		must(t, err)
		defer sub.Close()
		for range 3 {
			if b, err := sub.Next(t.Context()); err != nil || b.Len() != 0 || b.MillisBehind != 0 {
				t.Fatalf("an idle shard gives %+v, %v", b, err)
			}
		}
		link.Cut()
		fill(t, n.Client(), "during", 1)
		time.AfterFunc(50*time.Second, link.Heal)
		if got := next(t, sub, 1); !slices.Equal(got, []string{"during"}) {
			t.Errorf("got %q", got)
		}
		fill(t, c, "after", 1)
		resumed, err := c.Subscribe(t.Context(), "s", stream.ShardName(0), client.AtPosition(sub.Position()))
		must(t, err)
		defer resumed.Close()
		if got := next(t, resumed, 1); !slices.Equal(got, []string{"after"}) {
			t.Errorf("from Position, got %q", got)
		}
	})
}

func TestReadersFailInARecreatedStream(t *testing.T) {
	for _, shards := range []int{1, 2, 4} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				n := clienttest.Start(t)
				n.Create("s", 2)
				link := testlink.New(testnet.Dialer(t))
				admin, c := n.Client(), n.Client(link.Option())
				fill(t, admin, "old", 20)
				f, err := c.Follow(t.Context(), "s", client.Horizon())
				must(t, err)
				defer f.Close()
				sub, err := c.Subscribe(t.Context(), "s", stream.ShardName(0), client.Latest())
				must(t, err)
				defer sub.Close()
				next(t, f, 20)
				link.Cut()
				recreate(t, admin, shards)
				fill(t, admin, "new", 100)
				link.Heal()
				for _, r := range []reader{f, sub} {
					if _, err := r.Next(aMinute(t)); stream.CodeOf(err) != stream.CodeNotFound {
						t.Errorf("%T.Next returned %v", r, err)
					}
				}
			})
		})
	}
}

// The follower has not connected to a child shard when it learns of it, so it knows only the child's index.
func TestFollowerDoesNotTakeANewShardForAChild(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		c := n.Client()
		f, err := c.Follow(t.Context(), "s", client.Horizon())
		must(t, err)
		defer f.Close()
		reshard(t, c, 2)
		time.Sleep(time.Second) // the end of the parent waits for Next
		recreate(t, c, 4)
		fill(t, c, "new", 100)
		b, err := f.Next(aMinute(t))
		if err != nil || !b.Ended {
			t.Fatalf("got %+v, %v; want the end of the parent", b, err)
		}
		if _, err := f.Next(aMinute(t)); stream.CodeOf(err) != stream.CodeNotFound {
			t.Errorf("Next returned %v", err)
		}
	})
}

type afterCall func(method string)

func (f afterCall) OnCall(ctx context.Context, c client.Call) (context.Context, func(error)) {
	return ctx, func(error) { f(c.Method) }
}

// once returns a hook that calls do after the first call of a method.
func once(method string, do func()) client.Option {
	done := false
	return client.WithHooks(afterCall(func(m string) {
		if m == method && !done {
			done = true
			do()
		}
	}))
}

func TestWaitDeletedReturnsIfTheNameIsTakenAgain(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		c := n.Client(once("DescribeStream", func() { recreate(t, n.Client(), 1) }))
		must(t, c.WaitDeleted(t.Context(), "s"))
	})
}

func TestFollowOptions(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 2)
		c := n.Client()
		before := fill(t, c, "1", 40)
		reshard(t, c, 4)
		fill(t, c, "2", 40)
		read := func(opts ...client.SubscribeOption) map[string]string {
			f, err := c.Follow(t.Context(), "s", client.Horizon(), append(opts, client.UntilCaughtUp())...)
			must(t, err)
			defer f.Close()
			byKey := map[string]string{}
			for {
				b, err := f.Next(aMinute(t))
				if errors.Is(err, io.EOF) {
					return byKey
				}
				must(t, err)
				for r := range b.Records() {
					byKey[r.PartitionKey] += string(r.Data)
				}
			}
		}
		all, some := read(), read(client.WithShards(stream.ShardName(1)))
		for i, put := range before {
			key, want := fmt.Sprint("k", i), ""
			if put.Sequence.Shard == 1 {
				want = "12"
			}
			if all[key] != "12" || some[key] != want {
				t.Errorf("key %s of %s: the stream gave %q, and shard 1 with its children %q", key, put.Shard(), all[key], some[key])
			}
		}
	})
}

func TestStartingPositions(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		c := n.Client()
		fill(t, c, "a", 1)
		time.Sleep(time.Second)
		between := n.Now()
		b := fill(t, c, "b", 1)[0].Sequence
		fill(t, c, "c", 1)
		for from, want := range map[client.From]string{
			client.Horizon(): "abc", client.Latest(): "", client.At(b): "bc", client.After(b): "c",
			client.AtTime(between): "bc", client.AtPosition(b.Position + 1): "c",
		} {
			got := ""
			for r, err := range c.ReadShard(t.Context(), "s", stream.ShardName(0), from) {
				must(t, err)
				got += string(r.Data)
			}
			if got != want {
				t.Errorf("from %+v: got %q, want %q", from, got, want)
			}
		}
	})
}

func TestNewDoesNotConnect(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		n.Stop()
		c := n.Client()
		n.Restart()
		fill(t, c, "a", 1)
	})
}

func TestOverHasHooks(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		conn, err := grpc.NewClient(n.Addr(), testnet.DialOption(t), grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithDefaultCallOptions(grpc.ForceCodecV2(wire.Codec())))
		must(t, err)
		defer conn.Close()
		var methods []string
		c, err := client.Over(conn, client.WithHooks(afterCall(func(m string) { methods = append(methods, m) })))
		must(t, err)
		defer c.Close()
		_, err = c.DescribeStream(t.Context(), "s")
		must(t, err)
		fill(t, c, "a", 1)
		if !slices.Equal(methods, []string{"DescribeStream", "Put"}) {
			t.Errorf("the hook saw %q", methods)
		}
	})
}

func TestALonePutIsSentAtOnceAndKeepsNoData(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		c, data, began := n.Client(), make([]byte, 1), time.Now()
		for data[0] = 'a'; data[0] <= 'e'; data[0]++ {
			_, err := c.Put(t.Context(), "s", client.Record{PartitionKey: "k", Data: data})
			must(t, err)
		}
		if took := time.Since(began); took > 5*time.Millisecond {
			t.Errorf("five puts waited for %v of simulated time", took)
		}
		sub, err := c.Subscribe(t.Context(), "s", stream.ShardName(0), client.Horizon())
		must(t, err)
		defer sub.Close()
		if got := next(t, sub, 5); !slices.Equal(got, []string{"a", "b", "c", "d", "e"}) {
			t.Errorf("read %q", got)
		}
	})
}

func TestPutBatchMakesOneAttemptAndKeepsOrder(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t, clienttest.WithQuotas())
		n.Create("s", 1)
		large := client.Record{PartitionKey: "k", Data: make([]byte, 600<<10)}
		results, err := n.Client().PutBatch(t.Context(), "s", []client.Record{large, large, {PartitionKey: "k"}})
		must(t, err)
		for i, r := range results {
			if rejected := stream.CodeOf(r.Err) == stream.CodeThroughputExceeded; rejected != (i > 0) {
				t.Errorf("record %d: %v", i, r.Err)
			}
		}
	})
}

func TestWaitActiveFailsAtOnceWithoutAStream(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		c, began := clienttest.Start(t).Client(), time.Now()
		if _, err := c.WaitActive(t.Context(), "s"); stream.CodeOf(err) != stream.CodeNotFound || time.Since(began) > time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

// startSpy reports the first message of a subscription.
type startSpy struct {
	grpc.ClientStream

	starts chan<- *runnelv1.SubscribeStart
}

func (s startSpy) SendMsg(m any) error {
	req, _ := m.(*runnelv1.SubscribeShardsRequest)
	for _, command := range req.GetCommands() {
		if start := command.GetStart(); start != nil {
			s.starts <- start
		}
	}
	return s.ClientStream.SendMsg(m)
}

func TestFollowDividesItsCredit(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 8)
		starts := make(chan *runnelv1.SubscribeStart, 8)
		c := n.Client(client.WithDialOptions(grpc.WithChainStreamInterceptor(
			func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
				s, err := open(ctx, d, cc, method, opts...)
				return startSpy{s, starts}, err
			})))
		for want, opts := range map[uint64][]client.SubscribeOption{client.DefaultCredit / 2: nil, 1000: {client.WithCredit(1000)}} {
			f, err := c.Follow(t.Context(), "s", client.Latest(), opts...)
			must(t, err)
			for range 8 {
				if got := (<-starts).GetCredit(); got != want {
					t.Errorf("a shard has a credit of %d, want %d", got, want)
				}
			}
			f.Close()
		}
	})
}

func TestReadShardFailsWithoutALeader(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		c := nodes[0].Client(t)
		testcluster.Create(t, c, "s", 1)
		fill(t, c, "a", 3)
		time.Sleep(5 * time.Second) // every replica has applied them
		nodes[1].Stop()
		nodes[2].Stop()
		time.Sleep(20 * time.Second)
		var errs []error
		for _, err := range c.ReadShard(t.Context(), "s", stream.ShardName(0), client.Horizon()) {
			errs = append(errs, err)
		}
		if len(errs) != 4 || errors.Join(errs[:3]...) != nil || stream.CodeOf(errs[3]) != stream.CodeUnavailable {
			t.Errorf("got %v, want three records and an error", errs)
		}
	})
}
