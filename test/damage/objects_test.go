package damage

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/node"
)

// mounts gives each node its own link to one directory of tiered objects.
type mounts struct{ dir, links string }

func newMounts(t *testing.T) mounts { return mounts{t.TempDir(), t.TempDir()} }

func (m mounts) of(peer string) string {
	return filepath.Join(m.links, strings.ReplaceAll(peer, ":", "-"))
}

func (m mounts) evictAfter(age time.Duration) func(*node.Config) {
	return func(cfg *node.Config) {
		cfg.TierTo, cfg.Broker.TierLocalAge = m.of(cfg.Broker.Advertised.Peer), age
		_ = os.Symlink(m.dir, cfg.TierTo) // it exists at a restart
	}
}

// unmount restarts a node with an empty directory.
func (m mounts) unmount(n *member) {
	n.stop()
	n.c.check(errors.Join(os.Remove(m.of(n.peer)), os.Mkdir(m.of(n.peer), 0o700)))
	n.c.start(n)
}

// upload puts 100 records, and returns the path of their object.
func (m mounts) upload(c *cluster) string {
	c.put(100)
	c.awaitTier("an upload", func(s broker.TierStats) bool { return s.RemoteObjects > 0 })
	objects, err := filepath.Glob(filepath.Join(m.dir, "*/*/*/*"))
	c.check(err)
	return objects[0]
}

func evicted(s broker.TierStats) bool { return s.EvictedBytes > 0 }

func TestEvictionKeepsTheLastGoodCopy(t *testing.T) {
	t.Parallel()
	for name, damagedLocally := range map[string]bool{"intact disk": false, "another record damaged on disk": true} {
		t.Run(name, func(t *testing.T) {
			m := newMounts(t)
			simulate(t, 1, current, m.evictAfter(2*time.Minute), func(c *cluster) {
				object := m.upload(c)
				c.flipRecord(object) // in the last shard
				if damagedLocally {
					n := 0
					for c.acknowledged()[n].Shard != 0 {
						n++
					}
					c.restart(func() { c.nodes[0].damage(flip, n) })
				}
				c.awaitTier("an eviction", evicted)
				c.readAll()
			})
		})
	}
}

func TestNodeWithoutItsMountDiscardsNoObject(t *testing.T) {
	m := newMounts(t)
	simulate(t, 3, current, m.evictAfter(2*time.Minute), func(c *cluster) {
		object, blind := m.upload(c), c.others(c.leader())[0]
		m.unmount(blind)
		for _, r := range c.verify() {
			if r.Repaired > 0 || r.Whole() == (r.Node == blind.id) {
				c.t.Errorf("node %s lacks its mount, and a report is %+v", blind.id, r)
			}
		}
		time.Sleep(5 * time.Second)
		if _, err := os.Stat(object); err != nil || !blind.reports(health.TierObjectMissing) {
			c.t.Errorf("want the object and an alarm: %v", err)
		}
	})
}

func TestObjectThatAllNodesMissIsUploadedAgain(t *testing.T) {
	m := newMounts(t)
	simulate(t, 3, current, m.evictAfter(time.Minute), func(c *cluster) {
		c.check(os.Remove(m.upload(c)))
		if c.verifyWhole() == 0 {
			c.t.Error("nothing was repaired")
		}
		c.awaitTier("an eviction", evicted)
		c.readAll()
	})
}

func TestObjectThatANodeWithoutAReplicaCanReadIsNotLost(t *testing.T) {
	m := newMounts(t)
	simulate(t, 3, current, m.evictAfter(10*time.Second), func(c *cluster) {
		object := m.upload(c)
		c.awaitTier("an eviction", evicted)
		c.start(c.add())
		time.Sleep(time.Minute) // replicas move to the new node
		for _, n := range c.nodes {
			if n.group(1).State != "" {
				m.unmount(n)
			}
		}
		for _, lost := range []bool{false, true} {
			if lost {
				c.check(os.Remove(object))
			}
			c.verify()
			if accepted, err := c.leader().broker().Repair().AcceptLoss(c.t.Context(), "s"); err != nil || len(accepted) > 0 != lost {
				c.t.Fatalf("with lost = %t, accepted %v: %v", lost, accepted, err)
			}
		}
	})
}

// flipRecord corrupts the last record of an object, and leaves its index intact.
func (c *cluster) flipRecord(object string) {
	data, err := os.ReadFile(object)
	c.check(err)
	data[bytes.LastIndex(data, []byte("<record"))] ^= 1
	c.check(os.WriteFile(object, data, 0o600))
}

func TestOneNodeVerifiesTheRecordsOfAnObject(t *testing.T) {
	m := newMounts(t)
	simulate(t, 3, current, m.evictAfter(10*time.Second), func(c *cluster) {
		object := m.upload(c)
		c.awaitTier("an eviction", evicted)
		c.flipRecord(object)
		var findings []damage.Finding
		for _, r := range c.verify() {
			findings = append(findings, r.Findings...)
		}
		if len(findings) != 1 || !strings.Contains(findings[0].Problem, "of its 100 records; accepting the loss also drops the other") {
			c.t.Fatalf("the findings are %+v", findings)
		}
		c.acceptLoss(c.within(findings[0].Lost))
	})
}

func TestScrubberReadsTieredRecordsAtItsRate(t *testing.T) {
	m, period := newMounts(t), time.Duration(-1)
	simulate(t, 1, current, func(cfg *node.Config) {
		m.evictAfter(5 * time.Second)(cfg)
		cfg.Broker.ScrubPeriod, cfg.Broker.ScrubTierRate = period, 2000 // an object takes about 33 seconds
	}, func(c *cluster) {
		for count := range int64(2) {
			c.put(100)
			c.awaitTier("an eviction", func(s broker.TierStats) bool { return s.EvictedBytes > (100*count+50)*recordBytes })
		}
		objects, err := filepath.Glob(filepath.Join(m.dir, "*/*/*/*"))
		c.check(err)
		wantFound := func(when string, want int) {
			c.t.Helper()
			if found := c.nodes[0].broker().Repair().Known(c.t.Context())[0].Findings; len(found) != want {
				c.t.Fatalf("%s, the scrubber has found %+v in %d objects, want %d", when, found, len(objects), want)
			}
		}
		for _, object := range objects {
			c.flipRecord(object)
		}
		c.restart(func() { period = time.Minute })
		time.Sleep(30 * time.Second)
		wantFound("after 30 s", 1)
		c.restart(func() {})
		time.Sleep(10 * time.Second)
		wantFound("after a restart", 2) // a pass that began again would still be pausing after the first
	})
}

func TestScrubberPassesAnObjectThatTheStoreDoesNotServe(t *testing.T) {
	m, period := newMounts(t), time.Duration(-1)
	simulate(t, 1, current, func(cfg *node.Config) {
		m.evictAfter(5 * time.Second)(cfg)
		cfg.Broker.ScrubPeriod = period
	}, func(c *cluster) {
		for count := range int64(2) {
			c.put(100)
			c.awaitTier("an eviction", func(s broker.TierStats) bool { return s.EvictedBytes > (100*count+50)*recordBytes })
		}
		objects, err := filepath.Glob(filepath.Join(m.dir, "*/*/*/*"))
		c.check(err)
		denied, corrupt := objects[0], objects[len(objects)-1]
		// A link to itself is neither missing nor corrupt, and unlike permissions it also stops root.
		c.check(errors.Join(os.Remove(denied), os.Symlink(filepath.Base(denied), denied)))
		c.flipRecord(corrupt)
		c.restart(func() { period = 10 * time.Second })
		time.Sleep(time.Minute)
		if found := c.nodes[0].broker().Repair().Known(c.t.Context())[0].Findings; len(found) != 1 || !strings.Contains(fmt.Sprint(found), filepath.Base(corrupt)) {
			c.t.Fatalf("the scrubber has found %+v, want %s", found, corrupt)
		}
	})
}
