package node_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

func tieringTo(dir string) func(*node.Config) {
	return func(c *node.Config) { c.TierTo, c.Broker.TierLocalAge = dir, time.Millisecond }
}

func anyTierStats(holds func(broker.TierStats) bool, nodes ...*testcluster.Node) func() bool {
	return func() bool {
		for _, n := range nodes {
			for _, s := range n.Broker().TierStats() {
				if holds(s) {
					return true
				}
			}
		}
		return false
	}
}

func hasEvicted(s broker.TierStats) bool { return s.EvictedBytes > 0 }

func putHistory(t *testing.T, c *client.Client) {
	testcluster.Create(t, c, "history", 1)
	testenv.Eventually(t, "a put succeeds", func() bool {
		_, err := c.Put(t.Context(), "history", client.Record{PartitionKey: "k", Data: []byte("old")})
		return err == nil
	})
}

func readHistory(t *testing.T, c *client.Client) {
	testenv.Eventually(t, "the evicted record is read", func() bool {
		for r, err := range c.ReadShard(t.Context(), "history", "shardId-000000000000", client.Horizon()) {
			if err == nil && string(r.Data) == "old" {
				return true
			}
		}
		return false
	})
}

func TestTierLocationIsCheckedAtStart(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		data, first, moved := t.TempDir(), filepath.Join(t.TempDir(), "first"), filepath.Join(t.TempDir(), "moved")
		n := testcluster.Start(t, broker.Config{}, tieringTo(first), func(c *node.Config) { c.DataDir = data })
		putHistory(t, n.Client(t))
		testenv.Eventually(t, "an eviction", anyTierStats(hasEvicted, n))
		n.Stop()
		for _, wrong := range []string{"", t.TempDir()} {
			started, err := node.Start(t.Context(), node.Config{DataDir: data, TierTo: wrong})
			if err == nil {
				t.Fatalf("the node started with %q (and closed with %v)", wrong, started.Close(context.Background()))
			}
			if stream.CodeOf(err) != stream.CodeInvalidArgument || !strings.Contains(err.Error(), first) {
				t.Errorf("%q: %v", wrong, err)
			}
		}
		if err := os.Rename(first, moved); err != nil {
			t.Fatal(err)
		}
		n.Restart(tieringTo(moved))
		readHistory(t, n.Client(t))
	})
}

func TestNothingIsTieredUntilNodesShareTheLocation(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		shared := t.TempDir()
		nodes := testcluster.StartCluster(t, 3, func(c *node.Config) { tieringTo(t.TempDir())(c) })
		putHistory(t, nodes[0].Client(t))
		testenv.Eventually(t, "the mismatch is reported", anyTierStats(func(s broker.TierStats) bool {
			if s.RemoteObjects > 0 {
				t.Fatal("a node has uploaded to a directory of its own")
			}
			return s.Err != nil && strings.Contains(s.Err.Error(), "does not see the objects")
		}, nodes...))
		for _, n := range nodes {
			n.Stop()
			n.Restart(tieringTo(shared))
		}
		testenv.Eventually(t, "an eviction", anyTierStats(hasEvicted, nodes...))
		readHistory(t, nodes[0].Client(t))
	})
}
