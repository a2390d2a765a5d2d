package node

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

// Delivery streams that have had nothing to do get their first records on three nodes, whoever leads:
// at first, when leaders have changed, after a reshard, and from a source that was made anew.
func TestIdleDeliveriesWake(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		s := &shelf{objects: map[string]string{}}
		c := startTrio(t, s.serve)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		arrives := func(name string) {
			t.Helper()
			record := func(i int) string { return fmt.Sprintf("<%s %d>", name, i) }
			const keys = 12
			for i := range keys {
				c.store(ctx, i%2, name, fmt.Sprint(i), record(i))
			}
			for i := range keys {
				testenv.Eventually(t, record(i)+" arrives", func() bool { return len(s.with(record(i))) > 0 })
			}
		}
		for _, name := range []string{"first", "later", "split", "anew"} {
			c.create(ctx, name, 3)
			c.deliver(ctx, name)
		}
		arrives("first")

		b := c.nodes[0].Broker()
		if err := b.SplitShard(ctx, "split", stream.ShardName(0), stream.HashKey{Hi: 1 << 62}); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "the shard is split", func() bool {
			info, err := b.DescribeStream(ctx, "split")
			return err == nil && info.Status == broker.StatusActive
		})
		if err := b.DeleteStream(ctx, "anew", true); err != nil {
			t.Fatal(err)
		}
		for _, n := range c.nodes {
			testenv.Eventually(t, "the source is gone, and its shards are given up", func() bool {
				st, _ := n.delivery.Status("anew")
				return !n.Broker().Exists("anew") && st.Shards == 0
			})
		}
		c.create(ctx, "anew", 1)
		arrives("split")
		arrives("anew")

		c.close(2)
		arrives("later")
	})
}
