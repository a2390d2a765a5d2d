package damage

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/stream"
)

func eachLayout(t *testing.T, size int, change func(*node.Config), test func(c *cluster)) {
	t.Parallel()
	for _, l := range []layout{rows, packs, journal} {
		t.Run(l.name, func(t *testing.T) { simulate(t, size, l, change, test) })
	}
}

func (c *cluster) neverQuarantined() {
	c.t.Helper()
	if strings.Contains(c.log.String(), "quarantined") {
		c.t.Error("a replica was quarantined")
	}
}

func TestReadsAndBackupsGetPastDamageOnEveryReplica(t *testing.T) {
	eachLayout(t, 3, nil, func(c *cluster) {
		c.put(900)
		for _, read := range []func(){c.readAll, func() {
			if n, err := c.backUp(); n != 900 || err != nil {
				c.t.Fatalf("the backup has %d records: %v", n, err)
			}
		}} {
			c.restart(func() {
				c.nodes[0].damage(flip, 105, 405)
				c.nodes[1].damage(sector, 405, 705)
				c.nodes[2].damage(flip, 705, 105)
			})
			read()
			c.verifyWhole()
		}
		c.neverQuarantined()
		c.inspect()
	})
}

func TestFileLostOnTwoReplicas(t *testing.T) {
	eachLayout(t, 3, nil, func(c *cluster) {
		c.put(300)
		c.restart(func() { each(c.nodes[:2], func(m *member) { m.damage(lostFile, 105) }) })
		c.operate(c.nodes[0], broker.Change{Op: broker.ChangeTransfer, Group: 1, Node: c.nodes[0].id})
		c.readAll()
		c.verifyWhole()
		c.neverQuarantined()
		c.inspect()
	})
}

func TestReplacementWithDamageOnBothSurvivors(t *testing.T) {
	eachLayout(t, 3, nil, func(c *cluster) {
		c.put(900)
		c.restart(func() {
			c.nodes[0].damage(flip, 105)
			c.nodes[1].damage(flip, 705)
		})
		c.nodes[2].stop()
		c.replace(c.nodes[2])
		c.put(10)
		c.readAll()
		c.verifyWhole()
		c.neverQuarantined()
		c.inspect()
	})
}

func TestOnePackDamagedEverywhereInDifferentRecords(t *testing.T) {
	simulate(t, 3, current, nil, func(c *cluster) {
		c.put(900)
		c.restart(func() {
			c.nodes[0].damage(flip, 100, 101, 102)
			c.nodes[1].damage(flip, 102, 103, 104)
			c.nodes[2].damage(flip, 104, 105, 100)
		})
		c.readAll()
		c.verifyWhole()
		for _, m := range c.nodes {
			if fetched := m.broker().Repair().Stats().FetchedBytes; fetched == 0 || fetched > 5*batchRecords*recordBytes {
				c.t.Errorf("node %s fetched %d bytes to repair one pack", m.name, fetched)
			}
		}
		c.inspect()
	})
}

// acceptLoss checks that exactly the records in the reported gaps are missing afterwards.
func (c *cluster) acceptLoss(named []int) {
	c.t.Helper()
	accepted, err := c.nodes[0].broker().Repair().AcceptLoss(c.t.Context(), "s")
	c.check(err)
	missing, err := c.read(c.leader().broker())
	if err != nil || !slices.Equal(missing, named) || !slices.Equal(c.within(accepted), named) {
		c.t.Fatalf("missing %v, reported %v, accepted %v: %v", missing, named, c.within(accepted), err)
	}
	if n, err := c.backUp(); err != nil || n != len(c.acknowledged())-len(named) {
		c.t.Fatalf("the backup has %d records, with %d lost: %v", n, len(named), err)
	}
	c.verifyWhole()
}

func TestLostRecordsAreNamedAndCanBePassed(t *testing.T) {
	eachLayout(t, 1, nil, func(c *cluster) {
		c.put(600)
		only := c.nodes[0]
		c.restart(func() { only.damage(flip, 305) })
		named := c.within(c.lost())
		if !slices.Contains(named, 305) || len(named) > 60 {
			c.t.Fatalf("the gaps name records %v", named)
		}
		missing, err := c.read(only.broker())
		if stream.CodeOf(err) != stream.CodeCorrupt || missing[0] != named[0] {
			c.t.Fatalf("readers got as far as record %d, but %d is the first that is lost: %v", missing[0], named[0], err)
		}
		if _, err := c.backUp(); stream.CodeOf(err) != stream.CodeCorrupt {
			c.t.Fatalf("backup: %v", err)
		}
		if _, err := only.broker().Repair().AcceptLoss(c.t.Context(), "s"); err == nil || !strings.Contains(err.Error(), "format version 6") {
			c.t.Fatalf("accepted before the upgrade: %v", err)
		}
		c.layout.version = metadata.ProgramVersion // a single node raises its format when it needs to
		c.restart(nil)
		if !only.reports(health.RecordsLost) {
			c.t.Fatal("the restart has cleared the alarm")
		}
		c.put(10)
		c.acceptLoss(named)
		c.inspect()
	})
}

func TestLossStopsNeitherReplacementNorOtherShards(t *testing.T) {
	simulate(t, 3, current, nil, func(c *cluster) {
		c.put(200)
		c.restart(func() { each(c.nodes, func(m *member) { m.damage(flip, 105) }) })
		c.nodes[2].stop()
		if _, err := c.nodes[0].broker().Repair().AcceptLoss(c.t.Context(), "s"); err == nil {
			c.t.Fatal("a loss was accepted while a replica was down")
		}
		c.replace(c.nodes[2])
		c.put(10)
		named := c.within(c.lost())
		missing, _ := c.read(c.leader().broker())
		if acked := c.acknowledged(); slices.ContainsFunc(missing, func(n int) bool { return acked[n].Shard != acked[105].Shard }) {
			c.t.Errorf("other shards of the pack lack records: %v", missing)
		}
		c.acceptLoss(named)
		c.nodes[0].stop()
		c.replace(c.nodes[0]) // the log must not pass the placeholder off as the original entry
		c.verifyWhole()
		c.neverQuarantined()
		c.inspect()
	})
}

func TestScrubberRepairsWithinItsPeriod(t *testing.T) {
	const period = 20 * time.Second
	scrub := time.Duration(-1)
	simulate(t, 3, current, func(cfg *node.Config) { cfg.Broker.ScrubPeriod = scrub }, func(c *cluster) {
		c.put(2000)
		c.restart(func() {
			scrub = period
			c.nodes[0].damage(flip, 1995)
			c.nodes[1].damage(sector, 1005)
		})
		time.Sleep(period)
		for i, m := range c.nodes {
			if s := m.broker().Repair().Stats(); s.LastPassMs == 0 || (s.Repairs > 0) != (i < 2) || s.ScrubbedBytes < 2000*recordBytes {
				c.t.Errorf("node %s: %+v", m.name, s)
			}
		}
		c.inspect()
	})
}

func (c *cluster) awaitTier(what string, holds func(broker.TierStats) bool) {
	c.t.Helper()
	c.eventually(what, func() error {
		if !slices.ContainsFunc(c.leader().broker().TierStats(), holds) {
			time.Sleep(time.Second)
			return errors.New("not yet")
		}
		return nil
	})
}

func TestRepairFromTieredStorage(t *testing.T) {
	t.Parallel()
	for _, l := range []layout{rows, packs} {
		t.Run(l.name, func(t *testing.T) {
			dir := t.TempDir()
			simulate(t, 1, l, func(cfg *node.Config) { cfg.TierTo = dir }, func(c *cluster) {
				c.put(600)
				c.upgrade()
				c.put(10) // which closes the old segment
				c.awaitTier("an upload", func(s broker.TierStats) bool { return s.RemoteBytes > 500*recordBytes })
				c.restart(func() { c.nodes[0].damage(flip, 305) })
				c.readAll()
				c.verifyWhole()
				c.inspect()
			})
		})
	}
}

func TestMissingTieredObject(t *testing.T) {
	dir := t.TempDir()
	simulate(t, 3, current, func(cfg *node.Config) { cfg.TierTo, cfg.Broker.TierLocalAge = dir, 10*time.Second }, func(c *cluster) {
		c.put(100)
		c.awaitTier("an eviction", func(s broker.TierStats) bool { return s.EvictedBytes > 0 })
		objects, err := filepath.Glob(filepath.Join(dir, "*/*/*/*"))
		c.check(err)
		c.put(10)
		away := filepath.Join(c.t.TempDir(), "object")
		c.check(os.Rename(objects[0], away))
		if named := c.within(c.lost()); len(named) != 100 || !c.nodes[0].reports(health.TierObjectMissing) {
			c.t.Fatalf("the gaps name records %v", named)
		}
		c.check(os.Rename(away, objects[0]))
		c.verifyWhole()
		c.check(os.Remove(objects[0]))
		c.acceptLoss(c.within(c.lost()))
		c.inspect()
	})
}

func TestUploadRepairsWhatItReads(t *testing.T) {
	dir, tierTo := t.TempDir(), ""
	simulate(t, 3, current, func(cfg *node.Config) { cfg.TierTo, cfg.Broker.TierLocalAge = tierTo, 10*time.Second }, func(c *cluster) {
		c.put(300)
		c.restart(func() {
			tierTo = dir
			for i, m := range c.nodes {
				m.damage(flip, 100*i+5)
			}
		})
		c.awaitTier("an eviction", func(s broker.TierStats) bool { return s.EvictedBytes > 0 })
		c.readAll()
		c.neverQuarantined()
	})
}

func TestScrubberResumesAfterARestart(t *testing.T) {
	scrub := time.Duration(-1)
	simulate(t, 1, current, func(cfg *node.Config) { cfg.Broker.ScrubPeriod = scrub }, func(c *cluster) {
		const files, fileBytes = 16, 200 * recordBytes
		only := c.nodes[0]
		for range files {
			c.put(200)
			c.check(only.store().Integrity().Checkpoint(damage.CurrentFile))
		}
		scrubbed := func() int64 { return only.broker().Repair().Stats().ScrubbedBytes }
		c.restart(func() { scrub = 10 * time.Second })
		testenv.Eventually(c.t, "most is read", func() bool { return scrubbed() > 14*fileBytes })
		only.stop()
		c.start(only)
		time.Sleep(5 * time.Second)
		if scrubbed() == 0 || scrubbed() > 12*fileBytes || only.broker().Repair().Stats().LastPassMs == 0 {
			c.t.Errorf("after the restart, the pass read %d of about %d bytes", scrubbed(), files*fileBytes)
		}
	})
}

// The segment is larger than what a table's repair replaces in one step, and its records than a page.
func TestLargeRecordsInDamagedTables(t *testing.T) {
	eachLayout(t, 3, nil, func(c *cluster) {
		for range 9 {
			c.put(10)
			c.putLarge()
		}
		time.Sleep(time.Second)
		c.damageTables(c.leader(), flip, blockSpace)
		c.verifyWhole()
		c.neverQuarantined()
		c.inspect()
	})
}

func (c *cluster) putLarge() {
	results, err := c.leader().broker().Put(c.t.Context(), "s", []broker.PutRecord{{PartitionKey: "k", Data: testenv.Noise("", 1<<20-1)}})
	c.check(err)
	c.check(results[0].Err)
}

func TestOneLossInTwoStreams(t *testing.T) {
	simulate(t, 1, current, nil, func(c *cluster) {
		only := c.nodes[0]
		c.check(only.broker().CreateStream(c.t.Context(), broker.StreamSpec{Name: "other", Shards: 1}))
		c.put(20)
		_, err := only.broker().Put(c.t.Context(), "other", []broker.PutRecord{{PartitionKey: "k", Data: []byte("x")}})
		c.check(err)
		c.damageTables(only, flip, blockSpace)
		named := c.within(c.lost())
		if accepted, err := only.broker().Repair().AcceptLoss(c.t.Context(), "other"); err != nil || len(accepted) > 0 {
			c.t.Fatalf("accepted %v although the table cannot be replaced yet: %v", accepted, err)
		}
		c.acceptLoss(named)
		c.inspect()
	})
}

func TestLossDoesNotHoldUpOtherRepairsInItsTable(t *testing.T) {
	simulate(t, 3, packs, nil, func(c *cluster) {
		c.put(900)
		c.restart(func() {
			each(c.nodes, func(m *member) { m.damage(flip, 405) })
			c.nodes[0].damage(flip, 105, 705)
		})
		c.lost()
		c.operate(c.nodes[0], broker.Change{Op: broker.ChangeTransfer, Group: 1, Node: c.nodes[0].id})
		for _, n := range []int{105, 705} {
			b, at := c.nodes[0].broker(), c.acknowledged()[n]
			token, err := b.Iterator(c.t.Context(), "s", stream.ShardName(at.Shard), broker.From{Kind: broker.AtPosition, Position: at.Position})
			c.check(err)
			if res, err := b.Read(c.t.Context(), token, 10); err != nil || len(res.Blocks) == 0 {
				c.t.Errorf("record %d: %v", n, err)
			}
		}
	})
}

func TestObjectThatOneNodeCannotSeeIsNotLost(t *testing.T) {
	dir, links := t.TempDir(), t.TempDir()
	mount := func(peer string) string { return filepath.Join(links, strings.ReplaceAll(peer, ":", "-")) }
	simulate(t, 3, current, func(cfg *node.Config) {
		cfg.TierTo, cfg.Broker.TierLocalAge = mount(cfg.Broker.Advertised.Peer), 10*time.Second
		_ = os.Symlink(dir, cfg.TierTo) // it exists at a restart
	}, func(c *cluster) {
		c.put(100)
		c.awaitTier("an eviction", func(s broker.TierStats) bool { return s.EvictedBytes > 0 })
		blind := c.others(c.leader())[0]
		blind.stop()
		c.check(errors.Join(os.Remove(mount(blind.peer)), os.Mkdir(mount(blind.peer), 0o700)))
		c.start(blind)
		if c.verify(); !blind.reports(health.TierObjectMissing) {
			c.t.Fatal("the node misses no object")
		}
		if accepted, err := blind.broker().Repair().AcceptLoss(c.t.Context(), "s"); err != nil || len(accepted) > 0 {
			c.t.Errorf("accepted %v: %v", accepted, err)
		}
	})
}
