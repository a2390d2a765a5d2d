package restore_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/inspect"
	"github.com/runnel-io/runnel/node/recovery"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// hookedSource calls a function before each group is pinned.
type hookedSource struct {
	backup.Cluster

	beforePin func(group uint32)
}

func (s hookedSource) Pin(ctx context.Context, t backup.Token, group uint32) (backup.Pin, error) {
	s.beforePin(group)
	return s.Cluster.Pin(ctx, t, group)
}

func (c *cluster) hookedBackup(t *testing.T, to backup.Place, beforePin func(group uint32)) (*backup.Manifest, error) {
	t.Helper()
	from := hookedSource{backup.Cluster{Calls: c.client.Backups()}, beforePin}
	return backup.Take(t.Context(), from, to, backup.Options{Random: rand.Reader, Now: time.Now, Program: "test"})
}

// increment calls count, and returns the revision.
func (c *cluster) increment(t *testing.T) uint64 {
	t.Helper()
	revision, err := count(t.Context(), c.nodes[0].KV())
	check(t, err)
	return revision
}

// checkEvents checks that stream "live" gets one event for each value that the counter has had.
func (c *cluster) checkEvents(t *testing.T) {
	t.Helper()
	item, err := c.nodes[0].KV().Get(t.Context(), "p", []byte("counter"))
	check(t, err)
	last, err := strconv.Atoi(string(item.Value))
	check(t, err)
	var want []string
	for n := range last {
		want = append(want, strconv.Itoa(n+1))
	}
	if got := deliveredEvents(t, c, "live"); !slices.Equal(got, want) {
		t.Errorf("the stream has %v, but the counter is at %d", got, last)
	}
}

// Transactions commit between any two pins. Unless the relay is paused, it delivers their
// events after the stream was pinned and deletes them before the outbox is pinned.
func TestKVOnThreeNodes(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		dir, place := t.TempDir(), backup.Dir(t.TempDir())
		old := start(t, 3, dir)
		old.create(t, "live", 1)
		issued := old.increment(t)
		large := bytes.Repeat([]byte("v"), 300<<10)
		largeKeys := []string{"a", "b", "c", "d", "e"} // more than one page of rows
		for _, k := range largeKeys {
			_, err := old.nodes[0].KV().Commit(t.Context(), "p", kv.Txn{Put: []kv.Put{{Key: []byte(k), Value: large}}})
			check(t, err)
		}
		m, err := old.hookedBackup(t, place, func(uint32) { issued = old.increment(t) })
		check(t, err)
		old.checkEvents(t) // the relay has resumed
		awaitApplied(t, old)
		old.stop(t)

		_, err = verify(t, place, m)
		check(t, err)
		restoredDir, _ := restored(t, place, m)
		plan, _, err := recovery.Run(recovery.Config{Dir: dir, Random: rand.Reader, Now: time.Now})
		check(t, err)
		if !slices.ContainsFunc(plan.Groups, func(g recovery.Group) bool { return g.Kind == "kv" && g.Next > issued }) {
			t.Errorf("no key-value group of the plan is beyond revision %d: %+v", issued, plan.Groups)
		}
		for _, after := range []struct {
			name, dir string
			nodes     int
		}{{"restore", restoredDir, 3}, {"recovery", dir, 1}} {
			c := start(t, after.nodes, after.dir)
			if revision := c.increment(t); revision < issued+1000 { // the clock has advanced by far more microseconds
				t.Errorf("after the %s, revision %d is too close to %d and may have been issued before", after.name, revision, issued)
			}
			c.checkEvents(t)
			for _, k := range largeKeys {
				if item, err := c.nodes[after.nodes-1].KV().Get(t.Context(), "p", []byte(k)); err != nil || !bytes.Equal(item.Value, large) {
					t.Errorf("after the %s, item %s has %d bytes: %v", after.name, k, len(item.Value), err)
				}
			}
			c.stop(t)
		}
	})
}

// A new leader knows nothing of the pause, so those pins must not count. The backup pins the groups
// again, and fails only if that keeps happening.
func TestBackupWhileAPausedLeaderChanges(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, place := start(t, 3, ""), backup.Dir(t.TempDir())
		c.create(t, "live", 1)
		c.increment(t)
		group := c.nodes[0].Broker().Cluster().Groups(kv.Kind.ID)[0]
		transfer := func() bool {
			for i, n := range c.nodes {
				if r := n.Broker().Cluster().Replica(group); r != nil && r.Raft.LeaderID() == n.ID() {
					return r.Raft.Transfer(t.Context(), c.nodes[(i+1)%3].ID()) == nil || r.Raft.Transfer(t.Context(), c.nodes[(i+2)%3].ID()) == nil
				}
			}
			return false
		}
		_, err := c.hookedBackup(t, place, func(pinning uint32) {
			if pinning == 1 {
				testenv.Eventually(t, "a new leader", transfer)
			}
		})
		if err == nil || !strings.Contains(err.Error(), "did not stay paused") {
			t.Errorf("the backup returned %v", err)
		}
		if complete, _, err := backup.List(t.Context(), place); err != nil || len(complete) > 0 {
			t.Errorf("there are %d backups: %v", len(complete), err)
		}

		attempts := 0
		m, err := c.hookedBackup(t, place, func(pinning uint32) {
			if pinning != 1 {
				return
			}
			if attempts++; attempts == 1 {
				testenv.Eventually(t, "a new leader", transfer)
			}
		})
		if err != nil || attempts < 2 {
			t.Fatalf("with one change of leader, the backup returned %v after %d attempts", err, attempts)
		}
		_, err = verify(t, place, m)
		check(t, err)
	})
}

func TestRelayResumesAfterAnAbandonedBackup(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := start(t, 1, "")
		c.create(t, "live", 1)
		c.increment(t)
		source := backup.Cluster{Calls: c.client.Backups()}
		for _, hold := range []time.Duration{time.Minute, time.Second} { // the second call replaces the first one's pause
			_, err := source.Freeze(t.Context(), backup.Token{1}, hold)
			check(t, err)
		}
		c.increment(t)
		c.checkEvents(t)
		if err := source.Thaw(t.Context(), backup.Token{1}); err == nil {
			t.Error("the thaw succeeded, although events were delivered during the freeze")
		}
	})
}

func TestKindsInManifests(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, _, dir, plain := small(t)
		if text, err := json.Marshal(plain); err != nil || strings.Contains(string(text), "kind") {
			t.Errorf("a backup of shards alone names a kind: %s, %v", text, err)
		}
		c.increment(t)
		from := backup.Dir(dir)
		good := c.backup(t, from)
		last := len(good.Groups) - 1
		if good.Groups[last].Kind != "kv" {
			t.Fatalf("the last group is %+v", good.Groups[last])
		}
		for _, tc := range []struct {
			is     error
			want   string
			change func(*backup.Manifest)
		}{
			{kind.ErrUnknown, `kind "graph"`, func(m *backup.Manifest) { m.Groups[last].Kind = "graph" }},
			{backup.ErrDamaged, `the metadata has it as "shards"`, func(m *backup.Manifest) { m.Groups[1].Kind = "kv" }},
			{backup.ErrDamaged, "data groups, but the metadata has", func(m *backup.Manifest) { m.Groups = m.Groups[:last] }},
			{backup.ErrDamaged, "lists no groups", func(m *backup.Manifest) { m.Groups = nil }},
			{backup.ErrDamaged, `kind "kv" has none`, func(m *backup.Manifest) { m.Groups[last].Segments = []backup.Segment{{Segment: 1}} }},
			{backup.ErrDamaged, "does not belong to the group", func(m *backup.Manifest) {
				m.Groups[1].State = append(m.Groups[1].State, piece(t, from, key.KVItem(1, "p", []byte("k")), nil))
			}},
			{backup.ErrDamaged, "bad-row", func(m *backup.Manifest) {
				m.Groups[last].State = []backup.Piece{piece(t, from, key.KVItem(uint32(last), "p", []byte("k")), []byte("corrupt"))}
			}},
			// The command of the first release records no kinds, even of a newer cluster.
			{nil, "", func(m *backup.Manifest) {
				for i := range m.Groups {
					m.Groups[i].Kind = ""
				}
			}},
		} {
			m, err := backup.Load(t.Context(), from, good.ID)
			check(t, err)
			tc.change(m)
			target := filepath.Join(t.TempDir(), "node")
			_, verifyErr := verify(t, from, m)
			for name, err := range map[string]error{"verify": verifyErr, "restore": run(t.Context(), from, m, target)} {
				if !errors.Is(err, tc.is) || err != nil && !strings.Contains(err.Error(), tc.want) {
					t.Errorf("%s returned %v, want %q", name, err, tc.want)
				}
			}
			if _, err := os.Stat(target); errors.Is(tc.is, kind.ErrUnknown) && !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the restore of an unknown kind created its directory: %v", err)
			}
		}
	})
}

func TestInspectFindsCorruptKVRows(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		dir := t.TempDir()
		c := start(t, 1, dir)
		c.increment(t)
		c.stop(t)
		report, err := inspect.Run(t.Context(), inspect.Config{Dir: dir})
		if err != nil || len(report.Findings) > 0 || !slices.ContainsFunc(report.Groups, func(g inspect.Group) bool { return g.Kind == "kv" && g.Rows > 1 }) {
			t.Fatalf("an intact node: %+v, %v", report, err)
		}

		rows := rowsIn(t, dir)
		store, err := storage.Open(storage.Config{Dir: node.StoreDir(dir)})
		check(t, err)
		batch, corrupted := store.NewBatch(), 1
		batch.Set(key.KVItem(1, "p", []byte("in a group of shards")), nil)
		for k, v := range rows {
			if strings.HasPrefix(key.KindOf([]byte(k)), "KV") {
				flipped := []byte(v)
				flipped[len(v)/2] ^= 1
				batch.Set([]byte(k), flipped)
				corrupted++
			}
		}
		check(t, batch.Commit(true))
		batch.Close()
		check(t, store.Close())
		report, err = inspect.Run(t.Context(), inspect.Config{Dir: dir})
		check(t, err)
		if corrupted < 4 || len(report.Findings) != corrupted || slices.ContainsFunc(report.Findings, func(f inspect.Finding) bool { return f.Kind != inspect.BadRow }) {
			t.Errorf("%d rows were corrupted, and the findings are %v", corrupted, report.Findings)
		}
	})
}

func TestInspectFindsLostKVRows(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		dir := t.TempDir()
		c := start(t, 1, dir)
		c.increment(t)
		c.stop(t)
		change := func(f func(*storage.Batch)) {
			store, err := storage.Open(storage.Config{Dir: node.StoreDir(dir)})
			check(t, err)
			batch := store.NewBatch()
			f(batch)
			check(t, batch.Commit(true))
			batch.Close()
			check(t, store.Close())
		}
		rows := rowsIn(t, dir)
		// One row of each kind is lost in turn, all from the group that has the counter.
		lost := map[string]string{}
		for k := range rows {
			if name := kindOf(k); name == "KVEvent" || name == "KVOutbox" {
				group, _ := key.GroupOf([]byte(k))
				lost[name], lost["group"] = k, string(key.GroupState(group, "kv"))
			}
		}
		for _, name := range []string{"KVEvent", "KVOutbox", "group"} {
			k := lost[name]
			change(func(b *storage.Batch) { b.Delete([]byte(k)) })
			if report, err := inspect.Run(t.Context(), inspect.Config{Dir: dir}); err != nil || len(report.Findings) == 0 {
				t.Errorf("a lost %s row was not found: %v", name, err)
			}
			change(func(b *storage.Batch) { b.Set([]byte(k), []byte(rows[k])) })
		}
	})
}

// A restore would reject the row, so the backup must fail. The next one reads another replica.
func TestBackupFailsOnACorruptKVRow(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, place := start(t, 3, ""), backup.Dir(t.TempDir())
		c.increment(t)
		group := c.nodes[0].Broker().Cluster().Groups(kv.Kind.ID)[0]
		row := key.KVItem(group, "p", []byte("k"))
		corruptLeader := func(pinning uint32) {
			for _, n := range c.nodes {
				if kernel := n.Broker().Cluster(); pinning == group && kernel.Raft(group) != nil && kernel.Raft(group).LeaderID() == n.ID() {
					batch := kernel.Store().NewBatch()
					batch.Set(row, []byte("corrupt"))
					check(t, batch.Commit(true))
					batch.Close()
				}
			}
		}
		testenv.Eventually(t, "three voters", func() bool {
			status, err := c.client.ClusterStatus(t.Context())
			return err == nil && !slices.ContainsFunc(status.Groups, func(g client.GroupStatus) bool {
				return len(g.Members) < 3 || slices.ContainsFunc(g.Members, func(m client.GroupMember) bool { return !m.Voter })
			})
		})
		testenv.Eventually(t, "a backup that fails on the row", func() bool {
			_, err := c.hookedBackup(t, place, corruptLeader)
			if err == nil {
				t.Fatal("the backup succeeded")
			}
			if strings.Contains(err.Error(), "is corrupt") {
				return true
			}
			// A leader has changed. Remove the row, or the next attempt could leave a majority corrupt.
			for _, n := range c.nodes {
				batch := n.Broker().Cluster().Store().NewBatch()
				batch.Delete(row)
				check(t, batch.Commit(true))
				batch.Close()
			}
			return false
		})
		testenv.Eventually(t, "a backup from an intact replica", func() bool {
			m, err := c.hookedBackup(t, place, func(uint32) {})
			if err == nil {
				_, err = verify(t, place, m)
				check(t, err)
			}
			return err == nil
		})
	})
}
