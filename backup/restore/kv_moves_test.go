//go:build integration

package restore_test

import (
	"crypto/rand"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/recovery"
	"github.com/runnel-io/runnel/storage"
)

// The mover stops after each step of a move of partition "p", for a backup and a copy of one node's disk.
// The small size takes them only just before and just after the decision.
func TestRestoreAndRecoveryAtEveryStepOfAKVMove(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var disk *storage.MemFS
		var stepping atomic.Bool
		reached, resume := make(chan fault.Point), make(chan struct{})
		old := start(t, 5, "", func(cfg *node.Config) {
			disk, cfg.Broker.Replication = cfg.FS.(*storage.MemFS), 5
			cfg.Fault = func(at fault.Point, _ uint32) {
				if stepping.Load() && strings.HasPrefix(string(at), "kv: ") {
					select {
					case reached <- at:
						<-resume
					case <-resume:
					}
				}
			}
		})
		old.create(t, "live", 1)
		old.increment(t)
		issued := old.increment(t)
		time.Sleep(30 * time.Second) // until the fifth group has its replicas, and leaders are balanced
		_, home, _ := old.nodes[0].KV().Locate("p")
		stepping.Store(true)
		crowd(t, old.nodes[0].KV())

		results, disks := map[string]func(*node.Config){}, map[fault.Point]*storage.MemFS{}
		passed := map[fault.Point]bool{}
		func() {
			defer close(resume)
			for !passed[fault.KVDropped] {
				var at fault.Point
				select {
				case at = <-reached:
				case <-time.After(time.Minute):
					t.Fatalf("the move stopped after %d steps", len(passed))
				}
				if place := backup.Dir(t.TempDir()); !passed[at] && testenv.Size(at == fault.KVSealed || at == fault.KVRerouted, true) {
					m, err := old.hookedBackup(t, place, func(uint32) {})
					check(t, err)
					dir, _ := restored(t, place, m)
					results[fmt.Sprint("restore at ", at)] = func(cfg *node.Config) { cfg.DataDir, cfg.FS = dir, nil }
					disks[at] = disk.CrashClone(storage.CrashCloneCfg{})
				}
				passed[at] = true
				resume <- struct{}{}
			}
		}()
		if _, now, _ := old.nodes[0].KV().Locate("p"); now == home || len(passed) != 8 {
			t.Fatalf("after %d steps, the partition is in group %d; it began in %d", len(passed), now, home)
		}
		old.stop(t)

		for at, disk := range disks {
			_, _, err := recovery.Run(recovery.Config{Dir: "data", FS: disk, Random: rand.Reader, Now: time.Now})
			check(t, err)
			results[fmt.Sprint("recovery at ", at)] = func(cfg *node.Config) { cfg.FS = disk }
		}
		for name, useResult := range results {
			t.Log(name)
			c := start(t, 1, "", useResult)
			if revision := c.increment(t); revision <= issued {
				t.Errorf("revision %d follows %d", revision, issued)
			}
			c.checkEvents(t)
			if waiting, err := c.nodes[0].KV().Backlog(t.Context(), "p", "missing"); err != nil || waiting.Events != 3 {
				t.Errorf("the outbox has %+v, %v; want 3 events", waiting, err)
			}
			c.stop(t)
		}
	})
}
