package restore_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/inspect"
	"github.com/runnel-io/runnel/objectstore"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestOpenSegmentGrowsByIncrements takes more backups than a segment may have increments.
func TestOpenSegmentGrowsByIncrements(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, l, to := start(t, 1, ""), newLedger(), backup.Dir(t.TempDir())
		streams := []string{"a", "b"} // so that new rows sort between old ones
		for _, name := range streams {
			c.create(t, name, 2)
			noError(t, c.put(t.Context(), l, name, "base", 100, 10<<10))
		}
		first := c.backup(t, to)
		last := first
		for i := range 20 {
			for _, name := range streams {
				noError(t, c.put(t.Context(), l, name, fmt.Sprint(i), 10, 100))
			}
			if last = c.backup(t, to); last.Written > first.Written/10 {
				t.Fatalf("backup %d wrote %d bytes, and the first %d", i, last.Written, first.Written)
			}
		}
		if n := len(last.Groups[1].Segments[0].Increments()); n < 2 || n > 16 || first.Version != 1 || last.Version != 2 {
			t.Errorf("%d increments, and manifest versions %d and %d", n, first.Version, last.Version)
		}
		_, err := backup.Prune(t.Context(), to, backup.PruneOptions{Keep: 1, Random: rand.Reader, Now: time.Now})
		noError(t, err)
		verified, err := restore.Verify(t.Context(), restore.Config{From: to, Manifest: last, Random: rand.Reader, Now: time.Now})
		noError(t, err)
		dir, _ := restored(t, to, last)
		after := start(t, 1, dir)
		got := after.read(t, "a")
		maps.Copy(got, after.read(t, "b"))
		if !maps.Equal(got, l.seen) || int(verified.Records) != len(got) {
			t.Errorf("of %d records, %d were verified and %d restored", len(l.seen), verified.Records, len(got))
		}
	})
}

// tiered is a node that keeps records for an hour on its disk, and whose clock the test moves.
type tiered struct {
	*cluster

	dir     string
	store   tier.Store
	ahead   atomic.Int64
	written *ledger
}

func startTiered(t *testing.T, edit ...func(*node.Config)) *tiered {
	c := &tiered{dir: t.TempDir(), written: newLedger()}
	folder, err := objectstore.OpenFolder(t.Context(), objectstore.Config{Location: c.dir})
	noError(t, err)
	t.Cleanup(func() { _ = folder.Close() })
	c.store = folder
	c.cluster = start(t, 1, "", append(edit, func(cfg *node.Config) {
		cfg.TierTo, cfg.Broker.TierLocalAge, cfg.Broker.TrimAfterClockJump = c.dir, time.Hour, true
		began := time.Now()
		elapsed := func() time.Duration { return time.Since(began) + time.Duration(c.ahead.Load()) }
		cfg.Broker = cfg.Broker.WithClock(func() time.Time { return began.Add(elapsed()) }, elapsed)
	})...)
	c.create(t, "s", 1)
	return c
}

func (c *cluster) evictedBytes() (n int64) {
	for _, g := range c.nodes[0].Broker().TierStats() {
		n += g.EvictedBytes
	}
	return n
}

func (c *tiered) putMiB(t *testing.T, n int) {
	for range n {
		noError(t, c.put(t.Context(), c.written, "s", fmt.Sprint(len(c.written.seen)), 16, 64<<10))
	}
}

func (c *tiered) evict(t *testing.T) {
	c.ahead.Add(int64(2 * time.Hour))
	testenv.Eventually(t, "all records are evicted", func() bool {
		return c.evictedBytes() >= int64(len(c.written.seen))*64<<10
	})
}

func (c *tiered) objects(t *testing.T) []string {
	names, err := filepath.Glob(filepath.Join(c.dir, "*/*/*/*"))
	noError(t, err)
	return names
}

func (c *tiered) config(t *testing.T, from backup.Place, m *backup.Manifest) restore.Config {
	return restore.Config{From: from, Manifest: m, Dir: t.TempDir(), Tier: c.store, Random: rand.Reader, Now: time.Now}
}

func (c *tiered) checkRestores(t *testing.T, cfg restore.Config) {
	t.Helper()
	verified, err := restore.Verify(t.Context(), cfg)
	noError(t, err)
	res, err := restore.Run(t.Context(), cfg)
	noError(t, err)
	for _, wrong := range []string{"", t.TempDir()} {
		started, err := node.Start(t.Context(), node.Config{DataDir: cfg.Dir, TierTo: wrong, Peer: testnet.Listen(t), Expect: 1})
		if err == nil {
			err = started.Close(t.Context())
		}
		if err == nil || !strings.Contains(err.Error(), c.dir) {
			t.Errorf("start with --tier-to %q: got %v, want an error that names the location", wrong, err)
		}
	}
	report, err := inspect.Run(t.Context(), inspect.Config{Dir: cfg.Dir})
	noError(t, err)
	if !slices.ContainsFunc(report.Groups, func(g inspect.Group) bool { return int(g.EvictedObjects) == res.Objects }) {
		t.Errorf("no group has the %d objects: %+v", res.Objects, report.Groups)
	}
	after := start(t, 1, cfg.Dir, func(cfg *node.Config) { cfg.TierTo = c.dir })
	var evicted int64
	for _, g := range cfg.Manifest.Groups {
		for _, o := range g.Objects {
			evicted += o.Bytes
		}
	}
	testenv.Eventually(t, "the restored totals match the objects", func() bool { return after.evictedBytes() == evicted })
	got := after.read(t, "s")
	if !maps.Equal(got, c.written.seen) || int(res.Records) != len(got) || verified.Records != res.Records || res.Objects == 0 {
		t.Errorf("read %d of %d records; verified %+v, restored %+v", len(got), len(c.written.seen), verified, res)
	}
}

func TestEvictionAndRetentionDuringBackup(t *testing.T) {
	testenv.IntegrationOnly(t)
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, to := startTiered(t), backup.Dir(t.TempDir())
		c.putMiB(t, 9) // an object of two pieces
		c.evict(t)
		c.putMiB(t, 1)
		var once sync.Once
		afterPinning := func() {
			c.evict(t)
			c.ahead.Add(int64(48 * time.Hour))
			noError(t, c.client.SetRetention(t.Context(), "s", 25)) // makes the leader look now
			testenv.Eventually(t, "the objects expire", func() bool {
				return c.evictedBytes() == 0
			})
		}
		m, err := backup.Take(t.Context(), backup.Cluster{Calls: c.client.Backups()}, to, backup.Options{
			Random: rand.Reader, Now: time.Now, Pace: func(context.Context, int) error { once.Do(afterPinning); return nil },
		})
		noError(t, err)
		testenv.Eventually(t, "the expired objects are deleted", func() bool { return len(c.objects(t)) == 0 })
		c.checkRestores(t, c.config(t, to, m))
	})
}

// failingStore stores one object, and then fails.
type failingStore struct {
	tier.Store

	puts int
}

var errStoreDown = errors.New("the store is down")

func (s *failingStore) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	if s.puts++; s.puts > 1 {
		return errStoreDown
	}
	return s.Store.Put(ctx, name, write)
}

func (*failingStore) Remove(context.Context, string) error { return errStoreDown }

func TestBackupWithObjects(t *testing.T) {
	testenv.IntegrationOnly(t)
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, dir := startTiered(t), t.TempDir()
		for range 2 {
			c.putMiB(t, 1)
			c.evict(t)
		}
		to := backup.Dir(dir)
		c.backup(t, to)
		for _, name := range c.objects(t) { // neither a later backup nor a restore needs them
			noError(t, os.Remove(name))
		}
		m := c.backup(t, to)
		g := &m.Groups[slices.IndexFunc(m.Groups, func(g backup.Group) bool { return len(g.Objects) > 0 })]
		cfg := c.config(t, to, m)
		rejected := func(text string) {
			t.Helper()
			for _, f := range []func(context.Context, restore.Config) (restore.Result, error){restore.Verify, restore.Run} {
				if _, err := f(t.Context(), cfg); !errors.Is(err, backup.ErrDamaged) || !strings.Contains(err.Error(), text) || len(c.objects(t)) > 0 {
					t.Errorf("got %v, and left %v", err, c.objects(t))
				}
			}
		}

		// An old client cannot pin the group.
		_, err := c.client.Backups().PinGroup(t.Context(), &runnelv1.PinGroupRequest{Token: make([]byte, 16), Group: g.Group})
		if err == nil || stream.CodeOf(err) != stream.CodeInvalidArgument {
			t.Errorf("an old client got %v", err)
		}

		// The manifest omits an object.
		all := g.Objects
		g.Objects = all[1:]
		rejected("has no copy")
		g.Objects = all

		// A piece is missing.
		hash := g.Objects[1].Pieces[0].SHA256
		file := filepath.Join(dir, "data", hash[:2], hash)
		noError(t, os.Rename(file, file+".away"))
		rejected(hash)
		noError(t, os.Rename(file+".away", file))

		// A restore is interrupted and repeated.
		failing := cfg
		failing.Tier = &failingStore{Store: c.store}
		if _, err := restore.Run(t.Context(), failing); !errors.Is(err, errStoreDown) || len(c.objects(t)) != 1 {
			t.Fatalf("got %v, and left %v", err, c.objects(t))
		}
		c.checkRestores(t, cfg)
		if got := c.objects(t); len(got) != len(g.Objects) {
			t.Errorf("the store has %v", got)
		}
	})
}
