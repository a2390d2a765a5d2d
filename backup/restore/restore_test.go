package restore_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/stream"
)

func run(ctx context.Context, from backup.Place, m *backup.Manifest, dir string) error {
	_, err := restore.Run(ctx, restore.Config{From: from, Manifest: m, Dir: dir, Random: rand.Reader, Now: time.Now})
	return err
}

// small is a cluster of one node with a stream, and a backup of it.
func small(t *testing.T) (c *cluster, l *ledger, dir string, m *backup.Manifest) {
	t.Helper()
	c, l, dir = start(t, 1, ""), newLedger(), t.TempDir()
	c.create(t, "s", 2)
	if err := c.put(t.Context(), l, "s", "r", 100, 100); err != nil {
		t.Fatal(err)
	}
	return c, l, dir, c.backup(t, backup.Dir(dir))
}

func TestRestoreRefusesDirectoriesInUse(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		_, _, from, m := small(t)
		dir, _ := restored(t, backup.Dir(from), m)
		if err := run(t.Context(), backup.Dir(from), m, dir); !errors.Is(err, restore.ErrNotEmpty) {
			t.Fatalf("over another node: %v", err)
		}
		start(t, 1, dir) // which has not suffered
	})
}

// TestDamageIsRefusedByName damages every file of a backup, one after the other.
func TestDamageIsRefusedByName(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		_, _, from, m := small(t)
		files, err := filepath.Glob(filepath.Join(from, "data/*/*"))
		if err != nil || len(files) < 4 {
			t.Fatalf("%v, %v", files, err)
		}
		dir := t.TempDir()
		for _, file := range files {
			good, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			bad := bytes.Clone(good)
			bad[len(bad)/2] ^= 0x10
			if err := os.WriteFile(file, bad, 0o600); err != nil {
				t.Fatal(err)
			}
			err = run(t.Context(), backup.Dir(from), m, dir)
			if !errors.Is(err, backup.ErrDamaged) || !strings.Contains(err.Error(), filepath.Base(file)) {
				t.Fatalf("damage in %s: %v", file, err)
			}
			if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
				t.Fatalf("left are %v, %v", left, err)
			}
			if err := os.WriteFile(file, good, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := run(t.Context(), backup.Dir(from), m, dir); err != nil {
			t.Fatal(err)
		}
	})
}

// stopping is a Place whose reader is gone after some files, as a process that
// was killed.
type stopping struct {
	backup.Place

	left int
	stop func()
}

func (s *stopping) Get(ctx context.Context, name string) ([]byte, error) {
	if s.left--; s.left == 0 {
		s.stop()
	}
	return s.Place.Get(ctx, name)
}

// TestInterruptedRestoreBeginsAgain lets a restore be interrupted at each file,
// and leave what a killed one would.
func TestInterruptedRestoreBeginsAgain(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		_, l, from, m := small(t)
		dir := t.TempDir()
		interrupted := 0
		for n := 1; ; n++ {
			ctx, cancel := context.WithCancel(t.Context())
			err := run(ctx, &stopping{backup.Dir(from), n, cancel}, m, dir)
			cancel()
			if err == nil {
				break
			}
			if !errors.Is(err, context.Canceled) {
				t.Fatal(err)
			}
			interrupted++
			for _, left := range []string{"restoring/store", "meta"} {
				if err := os.MkdirAll(filepath.Join(dir, left), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(filepath.Join(dir, left, "file"), nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
		if interrupted < 3 {
			t.Errorf("it was interrupted %d times", interrupted)
		}
		c := start(t, 1, dir)
		if got := c.read(t, "s"); len(got) != len(l.seen) {
			t.Errorf("%d records, not %d", len(got), len(l.seen))
		}
	})
}

// TestDeletedStreamsLeaveNothing takes a backup of segments that an earlier one
// has written with the blocks of a stream that was deleted since.
func TestDeletedStreamsLeaveNothing(t *testing.T) {
	testenv.IntegrationOnly(t)
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, l, to := start(t, 1, ""), newLedger(), backup.Dir(t.TempDir())
		c.create(t, "stays", 2)
		c.create(t, "goes", 2)
		for i := range 12 { // both share segments
			for _, name := range []string{"stays", "goes"} {
				if err := c.put(t.Context(), l, name, fmt.Sprintf("r%d", i), 40, 64<<10); err != nil {
					t.Fatal(err)
				}
			}
		}
		first := c.backup(t, to)
		if err := c.client.DeleteAndPurgeStream(t.Context(), "goes"); err != nil {
			t.Fatal(err)
		}
		if err := c.client.WaitDeleted(t.Context(), "goes"); err != nil {
			t.Fatal(err)
		}
		second := c.backup(t, to)
		if second.Written > first.Written/2 {
			t.Errorf("the first backup wrote %d bytes, and the second %d", first.Written, second.Written)
		}
		dir, res := restored(t, to, second)
		if res.Streams != 1 {
			t.Errorf("restored: %+v", res)
		}
		after := start(t, 1, dir)
		got := after.read(t, "stays")
		if len(got) != 12*40 {
			t.Errorf("%d records, not %d", len(got), 12*40)
		}
		for at, sum := range got {
			if l.seen[at] != sum {
				t.Fatalf("other bytes at %v", at)
			}
		}
	})
}

// TestPacksAreRestored: the runs that are open in a backup go on after the restore.
func TestPacksAreRestored(t *testing.T) {
	t.Parallel()
	t.Run("old", func(t *testing.T) { testPacksAreRestored(t, 3, shardlog.Packed(shardlog.ClassDay)) })
	t.Run("indexed", func(t *testing.T) { testPacksAreRestored(t, 5, shardlog.Indexed(shardlog.ClassDay)) })
}

func testPacksAreRestored(t *testing.T, version uint32, class uint8) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		packing := func(cfg *node.Config) {
			cfg.Broker.Packing, cfg.Broker.Supports = coalesce.Packing{Many: 2, Enough: 2}, version
		}
		c, l, to := start(t, 1, "", packing), newLedger(), backup.Dir(t.TempDir())
		c.create(t, "s", 16)
		if err := c.put(t.Context(), l, "s", "before", 400, 100); err != nil {
			t.Fatal(err)
		}
		m := c.backup(t, to)
		if s := m.Groups[1].Segments; len(s) != 1 || s[0].Class != class {
			t.Fatalf("nothing is packed: %+v", s)
		}
		dir, _ := restored(t, to, m)
		after := start(t, 1, dir, packing)
		if err := after.put(t.Context(), l, "s", "after", 400, 100); err != nil {
			t.Fatal(err)
		}
		after.stop(t)
		if got := start(t, 1, dir).read(t, "s"); len(got) != 800 || !maps.Equal(got, l.seen) {
			t.Errorf("%d records, or others than were put", len(got))
		}
	})
}

// TestChangesAreHeldOffWhileABackupPins freezes the streams as a backup does that
// then dies.
func TestChangesAreHeldOffWhileABackupPins(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := start(t, 3, "")
		c.create(t, "s", 1)
		source, token := backup.Cluster{Calls: c.client.Backups()}, backup.Token{1}
		const hold = 10 * time.Second // longer than a change waits, so that one fails and puts are tried
		frozen := time.Now()
		if f, err := source.Freeze(t.Context(), token, hold); err != nil || f.Pending != 0 || f.Groups < 2 {
			t.Fatalf("%+v, %v", f, err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		b := c.nodes[1].Broker()
		err := b.CreateStream(ctx, broker.StreamSpec{Name: "held", Shards: 1})
		for ; stream.CodeOf(err) == stream.CodeUnavailable; err = b.CreateStream(ctx, broker.StreamSpec{Name: "held", Shards: 1}) {
			if err := c.put(ctx, newLedger(), "s", "r", 20, 100); err != nil {
				t.Fatalf("puts are held up: %v", err)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		if held := time.Since(frozen); held < hold {
			t.Errorf("changes were held off for %v, not %v", held, hold)
		}
		if err := source.Thaw(t.Context(), token); err == nil {
			t.Error("a freeze that has not held is ended as if it had")
		}
	})
}

// TestPinsOutliveTheLeader reads a group at the node that has pinned it when
// others lead, and asks for what is not pinned.
func TestPinsOutliveTheLeader(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := start(t, 3, "")
		c.create(t, "s", 3)
		l := newLedger()
		if err := c.put(t.Context(), l, "s", "r", 100, 1000); err != nil {
			t.Fatal(err)
		}
		source, token := backup.Cluster{Calls: c.client.Backups()}, backup.Token{1}
		p, err := source.Pin(t.Context(), token, 1)
		if err != nil {
			t.Fatal(err)
		}
		before, _, err := source.Rows(t.Context(), token, p, backup.Segment{}, []byte{})
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range c.nodes {
			if n.ID() == p.Node {
				if err := n.Broker().StepDown(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := c.put(t.Context(), l, "s", "more", 100, 1000); err != nil {
			t.Fatal(err)
		}
		after, _, err := source.Rows(t.Context(), token, p, backup.Segment{}, []byte{})
		if err != nil || !bytes.Equal(before, after) {
			t.Fatalf("what is pinned has changed: %v", err)
		}
		if err := source.Release(t.Context(), token, p); err != nil {
			t.Fatal(err)
		}
		if _, _, err := source.Rows(t.Context(), token, p, backup.Segment{}, nil); stream.CodeOf(err) != stream.CodeInvalidArgument {
			t.Errorf("what was released: %v", err)
		}
		if _, err := source.Pin(t.Context(), token, 1); err != nil { // the nodes stop with it
			t.Fatal(err)
		}
	})
}
