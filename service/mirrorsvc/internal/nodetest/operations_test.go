package nodetest

import (
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/recovery"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
)

func TestMirrorsAreRestoredPaused(t *testing.T) {
	dir, backups := filepath.Join(t.TempDir(), "data"), backup.Dir(t.TempDir())
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("orders", 2)
		a.put("orders", 10)
		b.mirror("m", a, "orders")
		b.mirror("paused", a, "none*")
		b.pause("paused")
		w.awaitEqual(a, b, "orders")
		manifest, err := backup.Take(w.ctx, backup.Cluster{Calls: b.client.Backups()}, backups, backup.Options{Random: rand.Reader, Now: w.now, Program: "test"})
		w.check(err)
		b.kill()
		a.put("orders", 10)
		w.check(errOf(restore.Run(w.ctx, restore.Config{From: backups, Manifest: manifest, Dir: dir, Random: rand.Reader, Now: w.now})))
		if paused, err := recovery.ListPaused(recovery.Config{Dir: dir, Now: w.now, Logger: w.logger}); err != nil || !slices.Equal(paused, []health.Paused{{Type: "mirror", Name: "m"}}) {
			t.Errorf("the restore lists %v, %v", paused, err)
		}

		c := w.site(1, func(cfg *node.Config) { cfg.FS, cfg.DataDir = nil, dir })
		time.Sleep(5 * time.Second)
		m := c.awaitState("m", statePaused)
		if !m.GetPausedByRestore() || m.GetProgress().GetCopiedRecords() != 10 || !strings.Contains(c.alarms(health.PausedByRestore), "mirror m") {
			t.Errorf("the status is %v, and the alarms are %q", m, c.alarms(health.PausedByRestore))
		}
		w.check(errOf(c.broker().Cluster().Health().Resume(w.ctx, false)))
		a.rescale("orders", 1)
		a.put("orders", 10)
		w.awaitEqual(a, c, "orders")
		c.awaitState("paused", statePaused)
	})
}

func TestCopiersSpreadOverTheNodesThatRunTheService(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(3, func(cfg *node.Config) {
			if cfg.Heap = memory.Least; cfg.Broker.Advertised.Peer == cfg.Join[2] {
				cfg.DisabledServices = []string{supervise.Mirrors}
			}
		})
		enabled := &site{world: w, servers: b.servers[:2]}
		enabled.client = enabled.connect(client.WithGivenNodes())
		shards := testenv.Size(12, 400)
		a.createStream("orders", shards)
		a.put("orders", 200)
		enabled.mirror("m", a, "orders")
		w.await("each shard is copied by its leader or a stand-in", func() error {
			m := enabled.awaitStatus("m", "it has caught up", caughtUp)
			// Route reads one node's replica of the metadata, which can be behind the node that reported the status.
			w.check(b.broker().Cluster().ReadBarrier(w.ctx))
			_, leaders := b.broker().Route(w.ctx, "orders")
			copied := m.GetStreams()[0].GetShards()
			if len(copied) != shards || len(leaders) != shards {
				t.Fatalf("the mirror has caught up with %d shards, and the copy has %d open; want %d", len(copied), len(leaders), shards)
			}
			for i, sh := range copied {
				if disabled := leaders[i] == b.servers[2].node.ID(); disabled == (sh.GetNode() == leaders[i]) {
					return fmt.Errorf("%v has the leader %s", sh, leaders[i])
				}
			}
			if slices.Sort(leaders); len(slices.Compact(leaders)) < 3 {
				return errors.New("a node leads no shard")
			}
			return nil
		})
		for _, one := range enabled.servers {
			supervisor := one.node.Broker().Cluster().Supervisor()
			if supervisor.Service(supervise.Mirrors).Interrupt(errors.New("a test")) == 0 {
				t.Error("the service has no loop to restart")
			}
			supervisor.TakePanics()
		}
		a.rescale("orders", shards/2)
		a.put("orders", 200)
		w.awaitEqual(a, b, "orders")
	})
}

func TestManyGapsMergeWithoutLosingTheirRange(t *testing.T) {
	var m definition.Mirror
	for i := range int64(1000) {
		g := definition.Gap{Stream: "s", Shard: fmt.Sprint(i), Gap: mirror.Gap{After: mirror.Place{ArrivedMs: i}, Before: mirror.Place{ArrivedMs: i + 5}}}
		if first, again := m.AddGap(g), m.AddGap(g); !first || again {
			t.Fatalf("gap %d must be news exactly once", i)
		}
	}
	if last := m.Gaps[len(m.Gaps)-1]; len(m.Gaps) != 201 || last.After.ArrivedMs != 200 || last.Before.ArrivedMs != 1004 {
		t.Errorf("the last of %d gaps is %+v", len(m.Gaps), last)
	}
}
