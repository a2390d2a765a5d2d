package node

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// rollbackAlarms returns the messages of node i's alarms of kind replica_rolled_back.
func (c *trio) rollbackAlarms(i int) (messages []string) {
	for _, alarm := range c.nodes[i].Broker().Cluster().Health().Conditions() {
		if alarm.Kind == health.ReplicaRolledBack {
			messages = append(messages, alarm.Message)
		}
	}
	return messages
}

func (c *trio) hasRollbackAlarm(i int, text string) bool {
	return slices.ContainsFunc(c.rollbackAlarms(i), func(message string) bool { return strings.Contains(message, text) })
}

func TestRolledBackNodeHealsAndSaysSo(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, l := startTrio(t, nil), newLedger()
		c.rolledBack = true
		ctx := testTime(t)
		old := c.copyOf(2)
		c.create(ctx, "s", 1)
		c.putNoted(ctx, l, 20, "")
		time.Sleep(2 * time.Second)
		c.close(2)
		c.disks[2] = old
		if err := c.start(2, c.listen(2)); err != nil {
			t.Fatal(err)
		}
		group := c.groupWithShards(ctx)
		testenv.Eventually(t, "it reports both groups, and leads again", func() bool {
			return c.hasRollbackAlarm(2, "the metadata group was rolled back, and has caught up") && len(c.rollbackAlarms(2)) >= 2 &&
				!c.hasRollbackAlarm(2, "does not vote") && c.leads(ctx, c.nodes[2], group)
		})
		testenv.EventuallyNoError(t, "it serves every record", func() error { return l.check(ctx, c.nodes[2].Broker(), "s") })
		if others := append(c.rollbackAlarms(0), c.rollbackAlarms(1)...); len(others) > 0 {
			t.Errorf("the other nodes report %v", others)
		}
	})
}

// Node 1 lags, node 2 is rolled back, and they continue without the records that only node 0 has.
// Repair must not erase those, although the two others can verify their copies.
func TestDivergedReplicaWaitsForOperator(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		c.rolledBack = true
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		c.create(ctx, "s", 1)
		group := c.groupWithShards(ctx)
		for _, id := range []uint32{0, group} { // so that only the records differ
			testenv.Eventually(t, "node 0 leads", func() bool { return c.leads(ctx, c.nodes[0], id) })
		}
		time.Sleep(2 * time.Second)
		c.close(1)
		time.Sleep(2 * time.Second)
		old := c.copyOf(2)
		c.putNoted(ctx, newLedger(), 20, "")
		time.Sleep(2 * time.Second)
		kept := c.copyOf(0)
		c.close(0)
		c.close(2)
		c.disks[0], c.disks[2] = kept, old
		errs := make(chan error, 2)
		for _, i := range []int{1, 2} {
			l := c.listen(i)
			go func() { errs <- c.start(i, l) }()
		}
		for range 2 {
			if err := <-errs; err != nil {
				t.Fatal(err)
			}
		}
		n, err := Start(ctx, peerConfig(t, c.disks[0], c.listen(0), c.addrs[:]...))
		if err != nil {
			t.Fatal(err)
		}
		c.nodes[0] = n
		testenv.Eventually(t, "node 0 raises the alarm", func() bool { return c.hasRollbackAlarm(0, "has diverged") })
		time.Sleep(20 * time.Second)
		if !c.hasRollbackAlarm(0, "has diverged") || c.replica(ctx, n, group).Quarantined == "" {
			t.Fatal("the only copy of acknowledged records was erased")
		}
		c.rebuild(ctx, n, group)
		if c.hasRollbackAlarm(0, "has diverged") {
			t.Errorf("after the rebuild: %v", c.rollbackAlarms(0))
		}
		testenv.EventuallyNoError(t, "node 0 stores a record", func() error {
			results, err := n.Broker().Put(ctx, "s", []broker.PutRecord{{PartitionKey: "k", Data: []byte("x")}})
			if err != nil {
				return err
			}
			return results[0].Err
		})
	})
}
