package client_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/stream"
)

// journal notes what it is told.
type journal struct {
	mu    sync.Mutex
	lines []string
}

func (j *journal) add(format string, a ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, fmt.Sprintf(format, a...))
}

func (j *journal) OnCall(ctx context.Context, c client.Call) (context.Context, func(error)) {
	if c.Stream != "orders" {
		return ctx, nil // the client asks by itself who leads what
	}
	return ctx, func(err error) {
		if err != nil {
			err = fmt.Errorf("%v", stream.CodeOf(err))
		}
		j.add("%s %d %d %v", c.Method, c.Records, c.Bytes, err)
	}
}

func (j *journal) OnBatch(name string, b *client.Batch) {
	if b.Len() > 0 {
		j.add("%s %s %d", name, b.Shard, b.Len())
	}
}

func TestHooks(t *testing.T) {
	node := clienttest.Start(t)
	node.Create("orders", 1)
	var j journal
	c := node.Client(client.WithHooks(&j), client.WithRetry(client.RetryPolicy{Attempts: 3, Base: time.Millisecond, Max: time.Millisecond, Budget: 9}))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	node.Fail("Put", 1, stream.Errorf(stream.CodeThroughputExceeded, "slow down"))
	if _, err := c.Put(ctx, "orders", client.Record{PartitionKey: "k", Data: []byte("12345")}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.PutMany(ctx, "orders", []client.Record{{PartitionKey: "k"}, {PartitionKey: "l"}}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.DescribeStream(ctx, "orders"); err != nil {
		t.Fatal(err)
	}
	sub, err := c.Subscribe(ctx, "orders", stream.ShardName(0), client.Horizon())
	if err != nil {
		t.Fatal(err)
	}
	defer sub.Close()
	for n := 0; n < 3; {
		b, err := sub.Next(ctx)
		if err != nil {
			t.Fatal(err)
		}
		n += b.Len()
	}
	want := []string{"Put 1 6 ThroughputExceeded", "Put 1 6 <nil>", "Put 2 2 <nil>", "DescribeStream 0 0 <nil>"}
	if got := j.lines[:min(len(want), len(j.lines))]; !slices.Equal(got, want) || len(j.lines) == len(want) {
		t.Errorf("told of %q\nwant   %q and records", j.lines, want)
	}
}
