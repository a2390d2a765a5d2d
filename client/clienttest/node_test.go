package clienttest_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func limited(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

const shard = "shardId-000000000000"

func count(t *testing.T, c *client.Client) (n int) {
	t.Helper()
	for _, err := range c.ReadShard(limited(t), "orders", shard, client.Horizon()) {
		if err != nil {
			t.Fatal(err)
		}
		n++
	}
	return n
}

func TestClock(t *testing.T) {
	node := clienttest.Start(t)
	node.Create("orders", 1)
	c := node.Client()
	put := func() stream.Sequence {
		seq, err := c.Put(limited(t), "orders", client.Record{PartitionKey: "k", Data: []byte("v")})
		if err != nil {
			t.Fatal(err)
		}
		return seq
	}
	first := put()
	node.Advance(23 * time.Hour)
	if second := put(); second.ArrivedSec < first.ArrivedSec+23*3600 {
		t.Errorf("records arrived at %d and %d, want 23 h between them", first.ArrivedSec, second.ArrivedSec)
	}
	if n := count(t, c); n != 2 {
		t.Errorf("%d records after 23 h, want both", n)
	}
	node.Advance(2 * time.Hour)
	if n := count(t, c); n != 1 {
		t.Errorf("%d records after 25 h, want the second", n)
	}
}

func TestFail(t *testing.T) {
	node := clienttest.Start(t)
	node.Create("orders", 1)
	once := client.WithRetry(client.RetryPolicy{Attempts: 1, Base: time.Millisecond, Max: time.Millisecond})
	c := node.Client(once)
	for _, f := range []struct {
		code   stream.Code
		stored int
	}{{stream.CodeThroughputExceeded, 0}, {stream.CodeUnknownOutcome, 1}} {
		node.Fail("Put", 1, stream.Errorf(f.code, "as the test wants it"))
		if _, err := c.Put(limited(t), "orders", client.Record{PartitionKey: "k"}); stream.CodeOf(err) != f.code {
			t.Errorf("the put was answered with %v, want %v", err, f.code)
		}
		if n := count(t, c); n != f.stored {
			t.Errorf("after %v there are %d records, want %d", f.code, n, f.stored)
		}
	}
	node.Fail("DescribeStream", 2, stream.Errorf(stream.CodeUnavailable, "as the test wants it"))
	if _, err := c.DescribeStream(limited(t), "orders"); stream.CodeOf(err) != stream.CodeUnavailable {
		t.Errorf("the first attempt: %v", err)
	}
	if _, err := node.Client().DescribeStream(limited(t), "orders"); err != nil {
		t.Errorf("a client that tries again: %v", err)
	}
}

func TestOutage(t *testing.T) {
	node := clienttest.Start(t)
	node.Create("orders", 1)
	c := node.Client()
	if _, err := c.Put(limited(t), "orders", client.Record{PartitionKey: "k"}); err != nil {
		t.Fatal(err)
	}
	node.Stop()
	short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := c.DescribeStream(short, "orders"); !stream.CodeOf(err).Retryable() {
		t.Errorf("a stopped node: %v", err)
	}
	node.Restart()
	if n := count(t, c); n != 1 {
		t.Errorf("%d records after the restart, want 1", n)
	}
}

func TestAdvanceExpiresIterators(t *testing.T) {
	node := clienttest.Start(t)
	node.Create("orders", 1)
	c := node.Client()
	iterator, err := c.Iterator(limited(t), "orders", shard, client.Horizon())
	if err != nil {
		t.Fatal(err)
	}
	node.Advance(6 * time.Minute)
	node.Advance(-time.Hour) // is ignored
	if ahead := time.Until(node.Now()); ahead.Round(time.Minute) != 6*time.Minute {
		t.Errorf("the node's clock is %v ahead", ahead)
	}
	if _, _, err := c.Read(limited(t), iterator, 1); stream.CodeOf(err) != stream.CodeExpiredIterator {
		t.Errorf("got %v", err)
	}
}

func TestFailStreamingMethods(t *testing.T) {
	node := clienttest.Start(t)
	node.Create("orders", 1)
	c, denied := node.Client(), stream.Errorf(stream.CodeAccessDenied, "denied by the test")
	node.Fail("Subscribe", 1, denied)
	if _, err := c.Subscribe(limited(t), "orders", shard, client.Horizon()); !errors.Is(err, denied) {
		t.Errorf("Subscribe returned %v", err)
	}
	node.Fail("ConsumeQueue", 1, denied)
	if err := queue.New(c, "q").Work(limited(t), func(context.Context, queue.Record) error { return nil }); !errors.Is(err, denied) {
		t.Errorf("Work returned %v", err)
	}
}

func TestFailLosesTheResponseOfAChange(t *testing.T) {
	node := clienttest.Start(t)
	c := node.Client()
	node.Fail("CreateStream", 1, stream.Errorf(stream.CodeUnknownOutcome, "lost"))
	if err := c.CreateStream(limited(t), "orders", client.StreamSpec{}); stream.CodeOf(err) != stream.CodeUnknownOutcome {
		t.Errorf("got %v", err)
	}
	if _, err := c.DescribeStream(limited(t), "orders"); err != nil {
		t.Errorf("the stream was not created: %v", err)
	}
}

func TestFailCountsABatchAsOnePut(t *testing.T) {
	node := clienttest.Start(t)
	node.Create("orders", 1)
	c, denied := node.Client(), stream.Errorf(stream.CodeAccessDenied, "denied by the test")
	node.Fail("Put", 2, denied)
	p, err := producer.New(c, "orders", producer.Config{})
	if err != nil {
		t.Fatal(err)
	}
	var result producer.Result
	err = p.Put(limited(t), client.Record{PartitionKey: "k"}, func(r producer.Result) { result = r })
	if err := errors.Join(err, p.Close(limited(t))); err != nil || !errors.Is(result.Err, denied) {
		t.Errorf("the producer returned %v and the result %v", err, result.Err)
	}
	for _, want := range []int{0, 3} {
		_, err := c.PutMany(limited(t), "orders", slices.Repeat([]client.Record{{PartitionKey: "k"}}, 3))
		if n := count(t, c); n != want {
			t.Errorf("%d records after %v, want %d", n, err, want)
		}
	}
}

func TestQuotas(t *testing.T) {
	for wantThrottled, opts := range map[bool][]clienttest.Option{false: nil, true: {clienttest.WithQuotas()}} {
		testnet.Simulate(t, func(t *testing.T) {
			node := clienttest.Start(t, opts...)
			node.Create("orders", 1)
			c := node.Client(client.WithRetry(client.RetryPolicy{Attempts: 1, Base: 1, Max: 1}))
			var err error
			for i := 0; i < 5 && err == nil; i++ {
				_, err = c.Put(limited(t), "orders", client.Record{PartitionKey: "k", Data: make([]byte, 900<<10)})
			}
			if throttled := stream.CodeOf(err) == stream.CodeThroughputExceeded; throttled != wantThrottled || !throttled && err != nil {
				t.Errorf("with %d options, got %v", len(opts), err)
			}
		})
	}
}

func TestNodeAndClientsEndWithTheTest(t *testing.T) {
	var c *client.Client
	var addr string
	t.Run("test", func(t *testing.T) {
		node := clienttest.Start(t)
		c, addr = node.Client(), node.Addr()
	})
	if _, err := c.DescribeStream(limited(t), "orders"); !errors.Is(err, client.ErrClosed) {
		t.Errorf("the client returned %v", err)
	}
	if conn, err := net.Dial("tcp", addr); err == nil {
		t.Error("the node still listens", conn.Close())
	}
}

func TestExampleNodePanicsOnFailure(t *testing.T) {
	node := clienttest.Example()
	defer node.Stop()
	defer func() {
		if recover() == nil {
			t.Error("an invalid stream name caused no panic")
		}
	}()
	node.Create("not a name", 1)
}

func BenchmarkStart(b *testing.B) {
	for b.Loop() {
		clienttest.Start(b).Stop()
	}
}
