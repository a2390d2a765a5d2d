package damage

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// The key spaces of docs/internals/formats/keys.md.
const (
	nodeSpace, logSpace, stableSpace, groupSpace, shardSpace, runSpace = 0x01, 0x02, 0x03, 0x04, 0x05, 0x08
	metadataSpace, blockSpace, kvSpace                                 = 0x09, 0x10, 0x20
	consumerGroupSpace, checkpointSpace                                = 0x0b, 0x0c
)

const items = 100

func (c *cluster) putItems() {
	var txn kv.Txn
	for n := range items {
		txn.Put = append(txn.Put, kv.Put{Key: fmt.Append(nil, n), Value: bytes.Repeat([]byte{byte(n)}, 500)})
	}
	c.eventually("the items are stored", func() error {
		_, err := c.nodes[0].process.Load().KV().Commit(c.t.Context(), "test", txn)
		return err
	})
	c.awaitVoters()
}

func (c *cluster) readItems(via *member) error {
	for n := range items {
		item, err := via.process.Load().KV().Get(c.t.Context(), "test", fmt.Append(nil, n))
		if err != nil || !bytes.Equal(item.Value, bytes.Repeat([]byte{byte(n)}, 500)) {
			return fmt.Errorf("item %d is %.8x: %w", n, item.Value, err)
		}
	}
	return nil
}

func (c *cluster) damageTables(m *member, f fault, space byte) {
	c.t.Helper()
	defer m.holdCompactions()()
	tables := m.tablesOf(space)
	if len(tables) == 0 {
		c.t.Fatalf("node %s has no table in space %#x", m.name, space)
	}
	for _, p := range tables {
		m.inflict(f, p)
	}
}

func TestTablesAreRepairedInRunningReplicas(t *testing.T) {
	simulate(t, 3, current, nil, func(c *cluster) {
		c.putItems()
		for _, space := range []byte{kvSpace, metadataSpace, runSpace, shardSpace, groupSpace, logSpace, blockSpace} {
			c.put(100)
			time.Sleep(time.Second)
			c.damageTables(c.nodes[0], flip, space)
			c.damageTables(c.nodes[1], sector, space)
			c.check(c.readItems(c.nodes[2]))
			c.readAll()
			c.verifyWhole()
		}
		c.neverQuarantined()
		c.inspect()
	})
}

func TestStateIsRebuiltAtStart(t *testing.T) {
	t.Parallel()
	tables := func(f fault, space byte) func(*member) {
		return func(m *member) { m.c.damageTables(m, f, space) }
	}
	files := func(f fault, name string) func(*member) {
		return func(m *member) {
			for _, p := range m.files(name) {
				m.inflict(f, p)
			}
		}
	}
	for name, damage := range map[string]func(*member){
		"metadata": tables(flip, metadataSpace), "key-value rows": tables(lostFile, kvSpace), "shared table": tables(flip, groupSpace),
		"logs": tables(sector, logSpace), "terms and votes": tables(flip, stableSpace),
		"manifest": files(flip, "MANIFEST-"), "journal": files(lostFile, ".log"), "watermarks": files(lostFile, "watermark"),
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, current, nil, func(c *cluster) {
				c.put(100)
				c.putItems()
				time.Sleep(2 * time.Second)
				victim := c.leader()
				damage(victim)
				victim.kill(testenv.Rand(c.t), 100)
				c.put(100)
				c.start(victim)
				c.verifyWhole()
				c.others(victim)[0].stop() // the rebuilt replicas must vote
				c.put(10)
				c.readAll()
				c.check(c.readItems(victim))
				time.Sleep(2 * time.Second)
				if _, err := victim.disk.Stat("data/store/corrupt"); err == nil {
					c.t.Error("the store that was set aside is still there")
				}
				c.inspect()
			})
		})
	}
}

func TestNodesRestartOneAtATimeForTheirOwnRows(t *testing.T) {
	simulate(t, 3, current, nil, func(c *cluster) {
		c.put(100)
		time.Sleep(2 * time.Second)
		for _, m := range c.nodes[1:] {
			c.damageTables(m, flip, stableSpace)
		}
		c.eventually("both nodes are rebuilt", func() error {
			for _, r := range c.verify() {
				if !r.Whole() {
					return fmt.Errorf("%+v", r)
				}
			}
			return nil
		})
		c.readAll()
		c.inspect()
	})
}

func TestMetadataLogOnDiskIsRebuilt(t *testing.T) {
	dir := t.TempDir()
	onDisk := func(cfg *node.Config) { cfg.FS, cfg.DataDir = nil, filepath.Join(dir, cfg.Broker.Advertised.Peer) }
	simulate(t, 3, current, onDisk, func(c *cluster) {
		c.put(10)
		time.Sleep(2 * time.Second)
		for _, m := range c.nodes { // one of them is the founder
			m.stop()
			c.check(os.Truncate(filepath.Join(m.dir, "meta", "raft.db"), 100))
			c.start(m)
			c.verifyWhole()
		}
		c.readAll()
	})
}

func TestRebuildKeepsTheLastGoodCopy(t *testing.T) {
	simulate(t, 3, current, nil, func(c *cluster) {
		c.put(900)
		victim := c.nodes[0]
		c.restart(func() { each(c.others(victim), func(m *member) { m.damage(flip, 105) }) })
		victim.broker().Quarantine(1, errors.New("its state is wrong"))
		c.eventually("the replica is rebuilt", func() error { return victim.group(1).Quarantined })
		c.verifyWhole()
		c.readAll()
		c.inspect()
	})
}

func TestQuarantineIsRememberedUntilTheRebuild(t *testing.T) {
	simulate(t, 3, current, nil, func(c *cluster) {
		c.put(100)
		victim, down := c.nodes[0], c.nodes[1]
		down.stop()
		victim.broker().Quarantine(1, errors.New("its state is wrong"))
		time.Sleep(5 * time.Second)
		victim.kill(testenv.Rand(c.t), 0)
		c.start(victim)
		time.Sleep(30 * time.Second)
		if !victim.reports(health.Damage) {
			c.t.Fatal("the restart has cleared the alarm")
		}
		c.put(10) // the group needs the replica for its quorum
		c.start(down)
		if c.verifyWhole(); !strings.Contains(c.log.String(), "action=promote node="+victim.id) {
			c.t.Error("the replica was not rebuilt")
		}
	})
}

func TestSingleNodeNeverSetsItsStoreAside(t *testing.T) {
	simulate(t, 1, current, nil, func(c *cluster) {
		c.put(10)
		time.Sleep(2 * time.Second)
		only := c.nodes[0]
		only.stop()
		manifests := only.files("MANIFEST-")
		for _, p := range manifests {
			only.inflict(flip, p)
		}
		if err := only.launch(c.t.Context()); !errors.Is(err, storage.ErrCorrupt) {
			c.t.Fatalf("start: %v", err)
		}
		for _, p := range manifests {
			only.inflict(flip, p) // back again
		}
		c.start(only)
		c.readAll()
	})
}

func TestLaggingReplicaIsNoSourceForRows(t *testing.T) {
	simulate(t, 1, current, nil, func(c *cluster) {
		only := c.nodes[0]
		for ahead, want := range []bool{true, false} {
			lo, hi := key.ShardBounds(1)
			request, err := json.Marshal(map[string]any{"Lo": lo, "Hi": hi, "Limit": 10, "Since": map[string]uint64{"Applied": only.group(1).Applied + 100*uint64(ahead)}})
			c.check(err)
			if _, err := only.broker().Cluster().Serve(c.t.Context(), "repair.rows", request); (err == nil) != want {
				c.t.Errorf("asked %d entries ahead: %v", 100*ahead, err)
			}
		}
	})
}

func TestNodeThatCannotListItsFilesVouchesForNothing(t *testing.T) {
	simulate(t, 3, current, nil, func(c *cluster) {
		c.put(100)
		time.Sleep(time.Second)
		victim := c.nodes[0]
		for _, m := range c.others(victim) {
			c.damageTables(m, flip, nodeSpace)
		}
		victim.broker().Quarantine(1, errors.New("its state is wrong"))
		if time.Sleep(45 * time.Second); victim.group(1).Quarantined == nil {
			c.t.Error("the replica was erased")
		}
	})
}

// The followers apply the entry at which the leader fails, so its put must not be sent again.
func TestLeaderThatCannotApplyAPutDoesNotRejectIt(t *testing.T) {
	simulate(t, 3, current, nil, func(c *cluster) {
		c.put(10)
		leader := c.leader()
		it, err := leader.store().NewIter(key.AllSegmentShardBounds(1))
		if c.check(err); !it.First() {
			c.t.Fatal("no shard has a list of runs")
		}
		batch := leader.store().NewBatch()
		defer batch.Close()
		batch.Set(it.Key(), []byte{0xff}) // the shard reads it when it begins its next run
		c.check(errors.Join(batch.Commit(true), it.Close()))

		for via := c.others(leader)[0].broker(); err == nil && c.next < 12_000; {
			err = c.putBatch(c.t.Context(), via)
		}
		if stream.CodeOf(err) != stream.CodeUnknownOutcome {
			c.t.Errorf("after %d records: %v", c.next, err)
		}
		c.verifyWhole()
		c.readAll()
	})
}
