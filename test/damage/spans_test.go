package damage

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/node"
)

// putInThreeSpans puts records 0 to 19 into group 1, 20 to 39 into group 2, and 40 to 59 into group 1 again.
func (c *cluster) putInThreeSpans() {
	second := c.nodes[slices.IndexFunc(c.nodes, func(m *member) bool { return m.group(2).State == "leader" })]
	c.check(testbroker.RaisePositions(c.t.Context(), second.broker(), 2))
	for _, group := range []uint32{1, 2, 1} {
		b := c.nodes[0].broker()
		c.check(b.MoveShards(c.t.Context(), b.Incarnation("s"), []spans.Move{{Shard: 0, To: group}, {Shard: 1, To: group}, {Shard: 2, To: group}}))
		c.put(20)
	}
}

func TestRepairAndLossInEarlierSpans(t *testing.T) {
	simulate(t, 3, current, nil, func(c *cluster) {
		c.putInThreeSpans()
		c.restart(func() {
			for i, m := range c.nodes {
				m.damage(flip, 20*i+5)
			}
		})
		c.readAll()
		c.verifyWhole()
		var around []int // the last batch before the shards left group 1, and the first after their return
		for i := range batchRecords {
			around = append(around, 19-i, 40+i)
		}
		c.restart(func() { each(c.nodes, func(m *member) { m.damage(flip, around...) }) })
		named := c.within(c.lost())
		if slices.Sort(around); !slices.Equal(named, around) {
			c.t.Fatalf("the gaps name records %v, want %v", named, around)
		}
		c.acceptLoss(named)
		c.inspect()
	})
}

func TestLostObjectSparesTheSpanBetweenItsRecords(t *testing.T) {
	dir := t.TempDir()
	simulate(t, 1, current, func(cfg *node.Config) {
		cfg.TierTo, cfg.Broker.TierLocalAge, cfg.Broker.DataGroups = dir, 10*time.Second, 2
	}, func(c *cluster) {
		c.putInThreeSpans()
		for _, group := range []uint32{1, 2} {
			c.awaitTier("an eviction", func(s broker.TierStats) bool { return s.Group == group && evicted(s) })
		}
		c.readAll()
		objects, err := filepath.Glob(filepath.Join(dir, "*/*/*/*"))
		c.check(err)
		c.check(os.Remove(objects[0])) // of group 1
		named := c.within(c.lost())
		if len(named) != 40 || named[19] != 19 || named[20] != 40 {
			c.t.Fatalf("the gaps name records %v", named)
		}
		c.acceptLoss(named)
		c.inspect()
	})
}
