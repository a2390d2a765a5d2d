//go:build release

package release

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// The second release ignores the stream's ID and a member's release timeout. The client keeps its promises
// without them.
func TestClientAgainstAReleasedNode(t *testing.T) {
	forEachReleaseSince(t, secondRelease, testClientAgainstAReleasedNode)
}

func testClientAgainstAReleasedNode(t *testing.T, r release) {
	n := startWithStream(t, r.program(t), "2")
	c, err := client.New(n.GRPC)
	check(t, err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	p, err := producer.New(c, "s", producer.Config{})
	check(t, err)
	produce := func() {
		for _, key := range []string{"a", "b"} { // one for each half of the hash space
			f, err := p.Send(ctx, client.Record{PartitionKey: key})
			check(t, err)
			check(t, f.Wait(ctx).Err)
		}
	}
	produce()
	sub, err := c.Subscribe(ctx, "s", stream.ShardName(0), client.Latest())
	check(t, err)
	defer sub.Close()

	grace := 3 * time.Second
	if r == secondRelease { // It takes the shard away before the grace period ends.
		grace = time.Hour
	}
	checkHandlersDoNotOverlap(ctx, t, c, grace)

	interrupted, interrupt := context.WithTimeout(ctx, 10*time.Millisecond)
	defer interrupt()
	if _, err := sub.Next(interrupted); err == nil { // which disconnects it
		t.Fatal("an idle shard has a record")
	}
	check(t, c.DeleteStream(ctx, "s"))
	check(t, c.WaitDeleted(ctx, "s"))
	n.CLI().MustRun(t, "stream", "create", "s", "--shards", "1")
	produce()
	check(t, p.Close(ctx))
	if _, err := sub.Next(ctx); stream.CodeOf(err) != stream.CodeNotFound {
		t.Errorf("in the recreated stream, Next returned %v", err)
	}
}

// checkHandlersDoNotOverlap revokes a shard from a member whose handlers never finish by themselves.
func checkHandlersDoNotOverlap(ctx context.Context, t *testing.T, c *client.Client, grace time.Duration) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var handlers [2]atomic.Pointer[context.Context]
	finish, ended := make(chan struct{}), make(chan error, 2)
	join := func(handle func(context.Context, consumer.Record) error) {
		m, err := consumer.New(c, "s", "g", consumer.WithGrace(grace), consumer.WithSession(5*time.Second))
		check(t, err)
		go func() { ended <- m.Run(ctx, handle) }()
	}
	join(func(ctx context.Context, r consumer.Record) error {
		handlers[r.Sequence.Shard].Store(&ctx)
		select {
		case <-finish:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	testenv.Eventually(t, "both handlers run", func() bool { return handlers[0].Load() != nil && handlers[1].Load() != nil })
	var moved atomic.Bool
	join(func(_ context.Context, r consumer.Record) error {
		if (*handlers[r.Sequence.Shard].Load()).Err() == nil {
			t.Errorf("two handlers work on %s", r.Shard)
		}
		moved.Store(true)
		return nil
	})
	testenv.Eventually(t, "a shard has moved", moved.Load)
	close(finish)
	stop()
	check(t, <-ended)
	check(t, <-ended)
}
