package node

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// All groups share the journal's files, but a corrupt value stops none of them.
func TestCorruptValueIsRepairedByItsRead(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, l := startTrio(t, nil), newLedger()
		ctx := testTime(t)
		c.create(ctx, "s", 1)
		group := c.groupWithShards(ctx)
		c.create(ctx, "neighbor", 8)
		for _, data := range []string{"first", "the record to corrupt", "last"} {
			c.putNoted(ctx, l, 1, data)
			c.putToEveryShard(ctx, "neighbor")
		}
		testenv.Eventually(t, "the node has every record", func() bool {
			return c.leads(ctx, c.nodes[2], group) && l.check(ctx, c.nodes[2].Broker(), "s") == nil
		})
		c.close(2)
		if _, err := faultfs.FlipText(c.disks[2], filepath.Join(StoreDir("data"), "journal"), "the record to corrupt"); err != nil {
			t.Fatal(err)
		}
		if err := c.start(2, c.listen(2)); c.nodes[2] == nil {
			t.Fatal(err)
		}
		victim := c.nodes[2]
		testenv.Eventually(t, "the node leads", func() bool { return c.leads(ctx, victim, group) })
		if err := l.check(ctx, victim.Broker(), "s"); err != nil {
			t.Fatal(err)
		}
		for _, g := range c.status(ctx).Groups {
			if reason := c.replica(ctx, victim, g.ID).Quarantined; reason != "" {
				t.Errorf("group %d is quarantined: %s", g.ID, reason)
			}
		}
		c.close(0)
		c.close(1)
		if err := victim.store.Verify(ctx, nil, nil); err != nil {
			t.Errorf("without its peers: %v", err)
		}
	})
}

func (c *trio) putToEveryShard(ctx context.Context, name string) {
	records := make([]broker.PutRecord, 100)
	for i := range records {
		records[i] = broker.PutRecord{PartitionKey: fmt.Sprint(i), Data: []byte("intact")}
	}
	testenv.Eventually(c.t, "the records are stored", func() bool {
		results, err := c.nodes[0].Broker().Put(ctx, name, records)
		return err == nil && !slices.ContainsFunc(results, func(r broker.PutResult) bool { return r.Err != nil })
	})
}
