package node

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/storage/key"
)

// crashInReclaiming crashes nodes while they remove and rewrite journal files
// that hold the records of the ledger.
func crashInReclaiming(t *testing.T) {
	c := newCrashCluster(t, func(cfg *Config) { cfg.Heap = memory.Plenty / 3 }) // small memtables close files sooner
	for _, at := range []fault.Point{
		fault.ReclaimScanned, fault.ReclaimRecorded, fault.ReclaimRemoved, fault.RewriteSynced, fault.RewriteInstalled,
	} {
		for role := range 2 {
			leader, followers := c.leader(1)
			n := []*crashNode{leader, followers[0]}[role]
			life := n.life
			trap := c.arm(n, at, 0)
			c.wasteJournal(life)
			c.survive(trap)
		}
		inBothRoles.note(at)
	}
	c.same()
}

// wasteJournal puts dead bytes between the records in a node's journal until the
// node crashes. Deleting a stream would do the same, but takes most of a minute.
func (c *crashCluster) wasteJournal(v *crashLife) {
	filler := make([]byte, 1<<20)
	for range 100 {
		for range 8 { // some files get no record
			if !v.heard() {
				return
			}
			b := v.node.store.NewBatch()
			b.Set(key.Node("filler"), filler)
			err := b.Commit(false)
			if b.Close(); err != nil {
				c.t.Fatal(err)
			}
		}
		c.pause(500 * time.Millisecond)
	}
}
