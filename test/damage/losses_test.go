package damage

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/health"
)

// The stream "s" is between two others in the order of keys. A later table has one block, with a row of each
// of those two, so Pebble cannot read any key of "s" once that block is damaged.
func TestAcceptedLossKeepsTheRecordsOfOverlappingTables(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		size int
		layout
	}{{1, rows}, {1, current}, {3, current}, {3, rows}} {
		t.Run(fmt.Sprint(test.size, " ", test.name), func(t *testing.T) {
			simulate(t, test.size, test.layout, nil, func(c *cluster) {
				ctx, b := c.t.Context(), c.nodes[0].broker()
				c.check(b.DeleteStream(ctx, "s", false))
				time.Sleep(2 * time.Second) // until its shards are gone, so that the new streams are placed alike
				for _, name := range []string{"before", "s", "after"} {
					c.eventually("stream "+name, func() error { return b.CreateStream(ctx, broker.StreamSpec{Name: name, Shards: 3}) })
				}
				putAround := func() {
					for _, name := range []string{"before", "after"} {
						_, err := b.Put(ctx, name, []broker.PutRecord{{PartitionKey: "k", Data: []byte("x")}})
						c.check(err)
					}
					time.Sleep(2 * time.Second)
				}
				putAround()
				c.put(50)
				time.Sleep(2 * time.Second)
				each(c.nodes, func(m *member) { c.check(m.store().Flush()) })
				putAround()
				for _, m := range c.nodes {
					release := m.holdCompactions()
					tables := m.tablesOf(blockSpace)
					m.inflict(flip, tables[len(tables)-1])
					release()
				}
				if test.size > 1 { // the node that accepts a loss first has no copy of its own
					first := slices.MinFunc(c.nodes, func(a, b *member) int { return strings.Compare(a.id, b.id) })
					c.damageTables(first, lostFile, blockSpace)
				}
				if _, err := c.read(b); err == nil {
					c.t.Fatal("the damage hides no records")
				}
				if named := c.within(c.lost()); len(named) > 0 {
					c.t.Errorf("%d intact records are reported as lost", len(named))
				}
				c.upgrade()
				for _, name := range []string{"before", "s", "after"} {
					_, err := c.nodes[0].broker().Repair().AcceptLoss(ctx, name)
					c.check(err)
				}
				c.readAll()
				c.verifyWhole()
				c.inspect()
			})
		})
	}
}

func (m *member) says(text string) error {
	all := m.broker().Cluster().Health().Conditions()
	if !slices.ContainsFunc(all, func(c health.Condition) bool { return strings.Contains(c.Message+" "+c.Remedy, text) }) {
		return fmt.Errorf("no condition contains %q: %+v", text, all)
	}
	return nil
}

func TestRebuildWaitsUntilALossIsAccepted(t *testing.T) {
	simulate(t, 3, current, nil, func(c *cluster) {
		c.put(200)
		c.restart(func() { each(c.nodes, func(m *member) { m.damage(flip, 105) }) })
		named, victim := c.within(c.lost()), c.nodes[2]
		victim.broker().Quarantine(1, errors.New("its state is wrong"))
		c.eventually("the alarm", func() error { return victim.says(`kept until "runnel cluster accept-loss s"`) })
		c.acceptLoss(named)
		c.inspect()
	})
}

func TestLostIndexAsksForARestore(t *testing.T) {
	simulate(t, 1, current, nil, func(c *cluster) {
		c.put(100)
		c.damageTables(c.nodes[0], flip, runSpace)
		c.lost()
		c.check(c.nodes[0].says("restore a backup"))
	})
}

// No compaction can take the tables that are flushed on top of a damaged one in level 0.
func TestPutsContinueWhileALossBlocksCompactions(t *testing.T) {
	simulate(t, 1, current, nil, func(c *cluster) {
		only := c.nodes[0]
		c.check(only.broker().CreateStream(c.t.Context(), broker.StreamSpec{Name: "other", Shards: 1}))
		for round := range 50 { // Pebble would stop writes after 32
			c.put(10)
			results, err := only.broker().Put(c.t.Context(), "other", []broker.PutRecord{{PartitionKey: "k", Data: []byte("x")}})
			c.check(err)
			if c.check(results[0].Err); round == 0 {
				c.damageTables(only, flip, blockSpace)
			}
			c.check(only.store().Flush())
		}
		c.restart(nil)
		c.put(10)
		named := c.within(c.lost())
		if len(named) != 10 {
			c.t.Errorf("the damaged table has 10 records, but the gaps name %v", named)
		}
		for _, name := range []string{"other", "s"} {
			_, err := only.broker().Repair().AcceptLoss(c.t.Context(), name)
			c.check(err)
		}
		if missing, err := c.read(only.broker()); err != nil || !slices.Equal(missing, named) {
			c.t.Errorf("records %v are missing: %v", missing, err)
		}
		c.verifyWhole()
		c.inspect()
	})
}
