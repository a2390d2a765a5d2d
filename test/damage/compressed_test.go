package damage

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

func withKeys(t *testing.T) func(*node.Config) {
	ring := clustertest.Keys(t)
	return func(cfg *node.Config) { cfg.Keys = ring }
}

func (c *cluster) wantForms(forms ...blockmix.Form) {
	c.t.Helper()
	counts, err := blockmix.Count(c.t.Context(), c.leader().broker(), "s", 1)
	c.check(errors.Join(err, counts.Want(forms...)))
}

// putEveryForm returns a stored block of each form. They belong to shard 1, and so are inside their packs.
func (c *cluster) putEveryForm() (blocks []stream.Block) {
	c.t.Helper()
	c.next = max(c.next, firstCompressible)
	for _, form := range blockmix.Forms {
		leader := c.leader()
		c.eventually("the stream's settings change", func() error { return form.Set(c.t.Context(), leader.broker(), "s") })
		c.put(3 * batchRecords)
		blocks = append(blocks, leader.lastBlock(1))
	}
	c.put(3 * batchRecords)
	c.wantForms(blockmix.Forms...)
	return blocks
}

func (m *member) lastBlock(shard uint32) (last stream.Block) {
	it, err := m.store().NewIter(key.AllBlockBounds(1))
	m.c.check(err)
	for ok := it.First(); ok; ok = it.Next() {
		row, err := key.ParseBlock(it.Key())
		m.c.check(err)
		m.c.check(shardlog.EachBlock(row, bytes.Clone(it.Value()), func(k key.BlockKey, b stream.Block) {
			if k.Shard.Index == shard {
				last = b
			}
		}))
	}
	m.c.check(it.Close())
	return last
}

// damageBlocks inflicts a fault at an offset in each block.
func (m *member) damageBlocks(f fault, offset int, blocks ...stream.Block) {
	m.c.t.Helper()
	for _, b := range blocks {
		places := m.find(string(b.Encoded()))
		if len(places) == 0 {
			m.c.t.Fatalf("node %s does not have the block at position %d", m.name, b.Header().First)
		}
		for _, p := range places {
			p.at += offset
			m.inflict(f, p)
		}
	}
}

// sharesSector reports whether a bad sector at an offset in one of others would also cover a part of b.
func (m *member) sharesSector(b stream.Block, offset int, others []stream.Block) bool {
	const sectorBytes = 4096
	for _, own := range m.find(string(b.Encoded())) {
		for _, other := range others {
			for _, p := range m.find(string(other.Encoded())) {
				bad := (p.at + offset) / sectorBytes
				if p.path == own.path && own.at/sectorBytes <= bad && bad <= (own.at+len(b.Encoded())-1)/sectorBytes {
					return true
				}
			}
		}
	}
	return false
}

func TestBlocksOfEveryFormAreRepaired(t *testing.T) {
	simulate(t, 3, journal, withKeys(t), func(c *cluster) {
		c.next = firstCompressible
		c.put(30)
		c.wantForms(blockmix.Plain)
		c.upgrade()
		time.Sleep(time.Second) // every node learns the version
		c.put(30)
		c.wantForms(blockmix.Plain, blockmix.Fast)
		blocks := c.putEveryForm()

		c.restart(func() { // No copy is intact, so they must be merged.
			for i, offset := range []int{2, 26, 200} { // the flag, the expanded size and the body
				c.nodes[i].damageBlocks(flip, offset, blocks...)
			}
		})
		c.readAll()
		c.verifyWhole()

		c.restart(func() {
			// A repair can store blocks side by side. One that a bad sector covers too must keep its other copy.
			spared := slices.DeleteFunc(slices.Clone(blocks[3:]), func(b stream.Block) bool { return c.nodes[0].sharesSector(b, 200, blocks[:3]) })
			c.nodes[0].damageBlocks(sector, 200, blocks[:3]...)
			c.nodes[1].damageBlocks(flip, 200, spared...)
		})
		c.nodes[2].stop()
		c.replace(c.nodes[2])
		c.verifyWhole()
		c.operate(c.nodes[2], broker.Change{Op: broker.ChangeTransfer, Group: 1, Node: c.nodes[2].id})
		c.readAll()
		c.wantForms(blockmix.Forms...)
		c.neverQuarantined()
		c.inspect()
	})
}

func TestLostBlocksOfEveryFormAreNamedExactly(t *testing.T) {
	simulate(t, 1, current, withKeys(t), func(c *cluster) {
		blocks := c.putEveryForm()
		want := c.recordsIn(blocks...)
		c.restart(func() { c.nodes[0].damageBlocks(flip, 200, blocks...) })
		if named := c.within(c.lost()); !slices.Equal(named, want) {
			c.t.Fatalf("the gaps name records %v, want %v", named, want)
		}
		c.acceptLoss(want)
		c.inspect()
	})
}

func TestBlocksOfEveryFormAreRepairedFromTieredStorage(t *testing.T) {
	keys, tier := withKeys(t), newMounts(t).evictAfter(2*time.Minute)
	simulate(t, 1, current, func(cfg *node.Config) { keys(cfg); tier(cfg) }, func(c *cluster) {
		blocks := c.putEveryForm()
		c.awaitTier("an upload", func(s broker.TierStats) bool { return s.RemoteObjects > 0 })
		c.restart(func() { c.nodes[0].damageBlocks(flip, 200, blocks...) })
		if c.verifyWhole() == 0 {
			c.t.Error("nothing was repaired")
		}
		c.readAll()
		c.inspect()
	})
}
