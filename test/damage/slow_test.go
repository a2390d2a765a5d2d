//go:build integration

package damage

import (
	"bytes"
	"errors"
	"path"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/damage"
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

// A replica is erased only after another node has verified its own copy. However long that takes, the rebuild
// that follows is progress, and a verification must wait for it.
func TestVerificationWaitsForARebuildThatBeginsLate(t *testing.T) {
	var slow atomic.Bool
	slowPeers := func(cfg *node.Config) {
		if cfg.Broker.Advertised.Peer != cfg.Join[0] {
			cfg.FS = faultfs.HookReads(cfg.FS, slowScrub(&slow))
		}
	}
	simulate(t, 3, current, slowPeers, func(c *cluster) {
		c.put(100)
		time.Sleep(2 * time.Second)
		each(c.nodes, func(m *member) { c.check(m.store().Flush()) })
		slow.Store(true)
		time.AfterFunc(40*time.Second, func() { slow.Store(false) })
		c.nodes[0].broker().Quarantine(1, errors.New("its state is wrong"))
		began := time.Now()
		if repaired := c.verifyWhole(); repaired != 1 || time.Since(began) < 40*time.Second {
			c.t.Errorf("%d repairs after %v, want 1 after the slow verification", repaired, time.Since(began))
		}
	})
}

func TestPostponedAcceptanceCoversNoLaterLoss(t *testing.T) {
	testenv.Slow(t)
	simulate(t, 1, current, nil, func(c *cluster) {
		only := c.nodes[0]
		c.check(only.broker().CreateStream(c.t.Context(), broker.StreamSpec{Name: "other", Shards: 1}))
		c.put(20)
		for range 2000 { // their rows fill several blocks of the table
			_, err := only.broker().Put(c.t.Context(), "other", []broker.PutRecord{{PartitionKey: "k", Data: []byte("x")}})
			c.check(err)
		}
		c.damageTables(only, flip, blockSpace)
		c.lost()
		if accepted, err := only.broker().Repair().AcceptLoss(c.t.Context(), "other"); err != nil || len(accepted) > 0 {
			c.t.Fatalf("accepted %v although the table cannot be replaced yet: %v", accepted, err)
		}
		tables := only.tablesOf(blockSpace)
		c.restart(func() {
			for _, table := range tables {
				only.inflict(flip, only.files(path.Base(table.path))[0]) // in its middle
			}
		})
		c.lost()
		_, err := only.broker().Repair().AcceptLoss(c.t.Context(), "s")
		c.check(err)
		if left := c.lost(); !slices.ContainsFunc(left, func(g damage.Gap) bool { return g.Stream == "other" }) {
			c.t.Fatalf("%v is left; want the later loss of the other stream", left)
		}
		_, err = only.broker().Repair().AcceptLoss(c.t.Context(), "other")
		c.check(err)
		c.verifyWhole()
	})
}
