package broker

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/tier/tiertest"
	"github.com/runnel-io/runnel/stream"
)

// withEvictedShard subscribes to the start of a shard whose records are all in a store that takes
// three seconds per read.
func withEvictedShard(t *testing.T, test func(*testing.T, *tieredNode, *Subscription)) {
	withTieredNode(t, Config{TierLocalAge: time.Hour}, func(t *testing.T, n *tieredNode) {
		n.fill(10, 100)
		n.after(2*time.Hour, "all evicted", allEvicted)
		n.remote.SetHook(func(ctx context.Context, _ tiertest.Op, _ string) error {
			select {
			case <-time.After(3 * time.Second):
			case <-ctx.Done():
			}
			return ctx.Err()
		})
		sub, err := n.Subscribe(t.Context(), "s", stream.ShardName(0), From{Kind: stream.TrimHorizon})
		n.must(err)
		defer sub.Close()
		test(t, n, sub)
	})
}

// The APIs take the end of Next's context to mean that the subscriber has caught up.
func TestSlowTierIsNotTheEndOfAShard(t *testing.T) {
	for _, timeout := range []time.Duration{0, 100 * time.Millisecond} {
		for _, down := range []bool{false, true} {
			withEvictedShard(t, func(t *testing.T, n *tieredNode, sub *Subscription) {
				if down {
					n.remote.SetHook(func(ctx context.Context, _ tiertest.Op, _ string) error {
						<-ctx.Done()
						return ctx.Err()
					})
				}
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				event, err := sub.Next(ctx, 1<<20)
				if errors.Is(err, context.DeadlineExceeded) || (err != nil) != down || (len(event.Blocks) == 0) != down {
					t.Errorf("timeout %v, store down %v: %d blocks, %v", timeout, down, len(event.Blocks), err)
				}
			})
		}
	}
}

func TestReadOfEvictedRecordsIsCanceled(t *testing.T) {
	withEvictedShard(t, func(t *testing.T, _ *tieredNode, sub *Subscription) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		begun := time.Now()
		if _, err := sub.Next(ctx, 1<<20); !errors.Is(err, context.Canceled) || time.Since(begun) != time.Second {
			t.Errorf("after %v: %v", time.Since(begun), err)
		}
		if event, err := sub.Next(t.Context(), 1<<20); err != nil || len(event.Blocks) == 0 {
			t.Errorf("the next call: %d blocks, %v", len(event.Blocks), err)
		}
	})
}

// A consumer that is stuck at an object must stay visible to lag alerts and status commands.
func TestLagWhileObjectsCannotBeRead(t *testing.T) {
	for name, fail := range map[string]func(*tieredNode){
		"missing object": func(n *tieredNode) { n.remote.Set(n.remote.Names()[0], nil) },
		"hung store": func(n *tieredNode) {
			n.remote.SetHook(func(ctx context.Context, _ tiertest.Op, _ string) error {
				<-ctx.Done()
				return ctx.Err()
			})
		},
	} {
		withTieredNode(t, Config{TierLocalAge: time.Hour}, func(t *testing.T, n *tieredNode) {
			n.fill(10, 100)
			_, err := n.Heartbeat(t.Context(), "s", "g", Heartbeat{Member: "m", Session: MinGroupSession, Start: From{Kind: stream.TrimHorizon}})
			n.must(err)
			n.after(2*time.Hour, "all evicted", allEvicted)
			fail(n)
			var scraped, described int
			for _, lag := range n.GroupLags() {
				if lag.Ms >= 2*time.Hour.Milliseconds() {
					scraped += int(lag.Records)
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			group, err := n.ConsumerGroup(ctx, "s", "g")
			for _, shard := range group.Shards {
				described += int(shard.LagRecords)
			}
			if err != nil || scraped != len(n.want) || described != len(n.want) {
				t.Errorf("%s: of %d records, the metrics have %d and the description %d: %v", name, len(n.want), scraped, described, err)
			}
		})
	}
}
