//go:build integration

package damage

import (
	"bytes"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// slowScrub makes the scrubber wait before it reads a table, as if there were much data.
func slowScrub(on *atomic.Bool) func(string) func() {
	return func(string) func() {
		if bytes.Contains(debug.Stack(), []byte(".CheckTable(")) {
			for i := 0; i < 60 && on.Load(); i++ {
				time.Sleep(time.Second)
			}
		}
		return nil
	}
}

func TestSharedTableIsRebuiltAfterLongVerifications(t *testing.T) {
	testenv.Slow(t)
	var slow atomic.Bool
	simulate(t, 3, current, func(cfg *node.Config) { cfg.FS = faultfs.HookReads(cfg.FS, slowScrub(&slow)) }, func(c *cluster) {
		defer slow.Store(false)
		c.put(100)
		c.putItems()
		time.Sleep(2 * time.Second)
		each(c.nodes, func(m *member) { c.check(m.store().Flush()) })
		victim := c.leader()
		c.damageTables(victim, flip, groupSpace)
		victim.kill(testenv.Rand(c.t), 100)
		slow.Store(true)
		c.check(victim.launch(c.t.Context()))
		began := time.Now()
		testenv.Within(c.t, time.Hour, "the replica is rebuilt", func() error {
			time.Sleep(10 * time.Second)
			return victim.group(1).Quarantined
		})
		if took := time.Since(began); took < 15*time.Minute {
			c.t.Errorf("the verifications took only %v, so none of them expired", took)
		}
		slow.Store(false)
		c.verifyWhole()
	})
}
