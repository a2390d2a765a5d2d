//go:build release

package release

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// These flags make a node with a tier move all records there, or keep them on its disk.
var (
	evictAtOnce = []string{"--tier-local-age", "1s"}
	evictLater  = []string{"--tier-local-age", "24h"}
)

func (d *dataset) tiered() string { return d.Name + "-tiered" }

// createTieredStream stores plain and encrypted records, and waits until none of the nodes has them
// on its disk. The nodes must run with evictAtOnce, and take no other puts.
func (d *dataset) createTieredStream(s *session, nodes ...*node) {
	s.t.Helper()
	s.settled(d.tiered(), s.CreateStream(s.ctx, d.tiered(), client.StreamSpec{Shards: 3}))
	d.put(s, d.tiered(), false)
	s.encrypt(d.tiered())
	d.putTiered(s, nodes...)
}

func (d *dataset) putTiered(s *session, nodes ...*node) {
	s.t.Helper()
	d.put(s, d.tiered(), true)
	d.checkRecords(s, d.tiered())
	for _, n := range nodes {
		n.waitForEviction()
	}
}

func (n *node) waitForEviction() {
	n.t.Helper()
	testenv.EventuallyNoError(n.t, "the node at "+n.GRPC+" has evicted all records", func() error {
		local, localErr := n.Metric("runnel_tier_local_bytes")
		evicted, evictedErr := n.Metric("runnel_tier_evicted_bytes")
		if local > 0 || evicted == 0 {
			return fmt.Errorf("%v bytes are local and %v are evicted", local, evicted)
		}
		return errors.Join(localErr, evictedErr)
	})
}

// checkOnlyInTier checks that no shard of the tiered stream can be read while the tier's objects are
// away. The node must not have read them since it started.
func (d *dataset) checkOnlyInTier(s *session) {
	s.t.Helper()
	move := func(from, to string) { // The node keeps the tier's directory open, so only its entries can move.
		entries, err := os.ReadDir(from)
		check(s.t, err)
		for _, entry := range entries {
			check(s.t, os.Rename(filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())))
		}
	}
	away := s.t.TempDir()
	move(s.node.site.tier, away)
	s = s.node.connect(s.key, client.WithRetry(client.RetryPolicy{Attempts: 1, Base: time.Millisecond, Max: time.Millisecond}))
	for shard := range uint32(3) {
		testenv.EventuallyNoError(s.t, "a read reports the missing object", func() error {
			for _, err := range s.ReadShard(s.ctx, d.tiered(), stream.ShardName(shard), client.Horizon()) {
				if err == nil {
					s.t.Fatalf("shard %d of %s can be read without the tier", shard, d.tiered())
				}
				if strings.Contains(err.Error(), "missing from the object store") {
					return nil
				}
				return err
			}
			return errors.New("the shard is empty")
		})
	}
	move(away, s.node.site.tier)
}

// TestReleasedRecordsReachTheTier follows records that the first release stored as blocks, packs
// and dense packs through finalize, a crash, and their move to tiered storage.
func TestReleasedRecordsReachTheTier(t *testing.T) {
	firstRelease.skipIfShort(t)
	if testenv.Size(true, false) {
		t.Skip("builds the first release; set RUNNEL_FULL=1")
	}
	t.Parallel()
	released, current := firstRelease.program(t), currentProgram(t)
	n := newNode(t, newSite(t, firstRelease), "dev")
	n.start(released)
	admin := n.createAdminKey()
	s := n.connect(admin)
	data := newDataset("old")
	data.createReshardedStream(s)
	data.createWideStreams(s)
	n.Stop()
	checkHasPacks(t, n.Dir)

	n.start(current)
	s = n.connect(admin)
	data.putWide(s)
	n.CLI().MustRun(t, "cluster", "finalize")
	n.waitForStoreUpgrade()
	data.putWide(s)
	data.put(s, data.orders(), false)
	n.Kill()
	n.start(current)
	data.checkAllRecords(n.connect(admin))
	n.Stop()

	n.Args = append(append(n.Args, "--tier-to", t.TempDir()), evictAtOnce...)
	n.start(current)
	n.waitForEviction()
	data.checkAllRecords(n.connect(admin))
	n.Stop()
	current.MustRun(t, "inspect", n.Dir)
}

// checkHasPacks checks that a data directory has packs in the layout before format version 5.
func checkHasPacks(t *testing.T, dir string) {
	t.Helper()
	if out := currentProgram(t).MustRun(t, "inspect", "--output", "json", dir); !regexp.MustCompile(`"class": ?4\b`).MatchString(out) {
		t.Fatal("the release stored no packs")
	}
}
