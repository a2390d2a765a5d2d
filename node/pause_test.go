package node_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// slowBucket takes a second for each object, and finishes it even if the caller has given up.
type slowBucket struct {
	destination.Store
	begun, ended atomic.Int32
}

func (b *slowBucket) Put(ctx context.Context, o destination.Object) error {
	b.begun.Add(1)
	defer b.ended.Add(1)
	time.Sleep(time.Second)
	return b.Store.Put(context.WithoutCancel(ctx), o)
}

// deliverSlowly starts three nodes with the delivery stream "d". Its source has three shards, so that
// every node is a member of its consumer group.
func deliverSlowly(t *testing.T) ([]*testcluster.Node, *slowBucket) {
	store, err := directory.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	bucket := &slowBucket{Store: store}
	nodes := testcluster.StartCluster(t, 3, func(cfg *node.Config) {
		cfg.Delivery.Buckets = func(string, string) (destination.Store, error) { return bucket, nil }
	})
	c := nodes[0].Client(t)
	testcluster.Create(t, c, "s", 3)
	if err := c.CreateDelivery(t.Context(), "d", "s", client.Bucket{Name: "lake", BufferMiB: 1}); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the delivery stream is active", func() bool {
		d, err := c.DescribeDelivery(t.Context(), "d")
		return err == nil && d.Status == client.StatusActive
	})
	return nodes, bucket
}

func putForDelivery(t *testing.T, c *client.Client) {
	t.Helper()
	if _, err := c.Put(t.Context(), "s", client.Record{PartitionKey: "k", Data: []byte("line\n")}); err != nil {
		t.Fatal(err)
	}
}

func TestNothingIsDeliveredAfterAPause(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes, bucket := deliverSlowly(t)
		c := nodes[0].Client(t)
		putForDelivery(t, c)
		testenv.Eventually(t, "an object is being written", func() bool { return bucket.begun.Load() > 0 })
		if err := c.PauseDelivery(t.Context(), "d"); err != nil {
			t.Fatal(err)
		}
		delivered := bucket.ended.Load()
		putForDelivery(t, c)
		time.Sleep(time.Minute)
		if later := bucket.ended.Load() - delivered; later > 0 {
			t.Errorf("%d objects were written after the pause had returned", later)
		}
	})
}

func TestPauseNamesTheNodeThatMayNotKnowOfIt(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes, _ := deliverSlowly(t)
		time.Sleep(10 * time.Second) // the controller spreads the leaders
		c, slow := nodes[0].Client(t), nodes[1]
		if slow.Broker().Cluster().LeadsMetadata() {
			slow = nodes[2]
		}
		kernel := slow.Broker().Cluster()
		if err := kernel.Raft(raftlog.MetadataGroup).Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		err := c.PauseDelivery(t.Context(), "d")
		if stream.CodeOf(err) != stream.CodeUnknownOutcome || !strings.Contains(err.Error(), slow.ID()) {
			t.Errorf("a pause that node %s has not applied: %v", slow.ID(), err)
		}
		if err := kernel.RestartReplica(t.Context(), raftlog.MetadataGroup); err != nil {
			t.Fatal(err)
		}
		if err := c.PauseDelivery(t.Context(), "d"); err != nil {
			t.Errorf("the repeated pause: %v", err)
		}
	})
}

func TestNodeThatMissedAPauseDeliversNothingWhenItReturns(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes, bucket := deliverSlowly(t)
		c := nodes[0].Client(t)
		time.Sleep(10 * time.Second)
		nodes[2].Stop()
		if err := c.PauseDelivery(t.Context(), "d"); err != nil {
			t.Errorf("a pause while a node is down: %v", err)
		}
		putForDelivery(t, c)
		nodes[2].Restart()
		time.Sleep(time.Minute)
		if begun := bucket.begun.Load(); begun > 0 {
			t.Errorf("%d objects were written", begun)
		}
	})
}
