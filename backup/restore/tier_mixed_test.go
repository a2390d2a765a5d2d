package restore_test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/objectstore"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/stream"
)

// TestMixedBlocksInTheTier follows a shard with plain, compressed, encrypted, and compressed and encrypted
// blocks into a compressed object, and from there through eviction, backup, restore and repair.
func TestMixedBlocksInTheTier(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ring, dir, tierDir, written := &keyring.Ring{}, t.TempDir(), t.TempDir(), newLedger()
		_, err := ring.Create(keyring.DefaultAlias, time.Now())
		noError(t, err)
		store, err := objectstore.OpenFolder(t.Context(), objectstore.Config{Location: tierDir})
		noError(t, err)
		defer store.Close()
		restoredDir := t.TempDir()
		open := func(dir string, localAge time.Duration) *cluster {
			return start(t, 1, dir, func(cfg *node.Config) {
				cfg.Keys, cfg.TierTo, cfg.Broker.TierLocalAge = ring, tierDir, localAge
				cfg.Broker.TailCacheBytes, cfg.Broker.AwaitChanges = 1, true
				if dir != restoredDir { // a node evicts early if the machine's disk is nearly full
					cfg.FS = &faultfs.Sized{FS: storage.OSFS(), TotalBytes: 1 << 40}
				}
			})
		}
		hasAll := func(c *cluster, when string) {
			t.Helper()
			if got := c.read(t, "s"); !maps.Equal(got, written.seen) {
				t.Fatalf("%s: read %d records that are not the %d written", when, len(got), len(written.seen))
			}
		}

		c := open(dir, time.Minute)
		c.create(t, "s", 1)
		c.putEveryForm(t, written)
		testenv.Eventually(t, "an upload", func() bool {
			return slices.ContainsFunc(c.nodes[0].Broker().TierStats(), func(s broker.TierStats) bool { return s.RemoteObjects > 0 })
		})
		c.stop(t)
		notEvicted := t.TempDir()
		noError(t, os.CopyFS(notEvicted, os.DirFS(dir)))

		c = open(dir, time.Second)
		testenv.Eventually(t, "an eviction", func() bool { return c.evictedBytes() > 0 })
		hasAll(c, "after the eviction")
		to := backup.Dir(t.TempDir())
		cfg := restore.Config{From: to, Manifest: c.backup(t, to), Dir: restoredDir, Tier: store, Random: rand.Reader, Now: time.Now}
		c.stop(t)

		verified, err := restore.Verify(t.Context(), cfg)
		noError(t, err)
		res, err := restore.Run(t.Context(), cfg)
		noError(t, err)
		if res.Objects != 1 || int(res.Records) != len(written.seen) || verified.Records != res.Records {
			t.Fatalf("verified %+v, restored %+v", verified, res)
		}
		c = open(cfg.Dir, 0)
		hasAll(c, "after the restore")
		c.stop(t)

		for _, block := range oneOfEachForm(t, store, cfg.Manifest) {
			corruptInJournal(t, notEvicted, block)
		}
		c = open(notEvicted, 0)
		hasAll(c, "during the repair")
		c.stop(t)
		noError(t, os.RemoveAll(tierDir))
		hasAll(open(notEvicted, 0), "after the repair, without the object")
	})
}

// putEveryForm puts single records and a batch with each codec, with and without encryption.
func (c *cluster) putEveryForm(t *testing.T, l *ledger) {
	for _, word := range []string{"public ", "secret "} {
		if word == "secret " {
			noError(t, c.nodes[0].Broker().StartEncryption(t.Context(), "s", keyring.DefaultAlias))
		}
		for _, setting := range []client.Compression{client.CompressionNone, client.CompressionSmall, client.CompressionFast} {
			noError(t, c.client.SetCompression(t.Context(), "s", setting))
			for _, count := range []int{1, 20, 1} {
				batch := make([]client.Record, count)
				for i := range batch {
					batch[i] = client.Record{PartitionKey: fmt.Sprint(len(l.seen) + i), Data: []byte(strings.Repeat(word, 50+i))}
				}
				results, err := c.client.PutMany(t.Context(), "s", batch)
				noError(t, err)
				for i, r := range results {
					l.add("s", r.Sequence, batch[i].PartitionKey, batch[i].Data)
				}
			}
		}
	}
}

type blockForm struct{ compressed, sealed bool }

// oneOfEachForm returns encoded blocks from the originals of a backup's objects, which must be compressed.
func oneOfEachForm(t *testing.T, store tier.Source, m *backup.Manifest) map[blockForm][]byte {
	found, saved := map[blockForm][]byte{}, int64(0)
	for _, g := range m.Groups {
		for _, o := range g.Objects {
			saved -= o.Bytes
			ref := tier.Ref{Name: o.Name, Bytes: o.Bytes, IndexBytes: o.IndexBytes, Sum: o.Sum}
			noError(t, tier.Scan(t.Context(), store, ref, func(_ stream.ShardID, b stream.Block, _ uint64) error {
				if bytes.Contains(b.Encoded(), []byte("secret")) {
					t.Errorf("the block at position %d is not encrypted", b.Header().First)
				}
				found[blockForm{b.Compressed(), b.Sealed()}] = bytes.Clone(b.Encoded())
				saved += int64(len(b.Encoded()))
				return nil
			}))
		}
	}
	if len(found) != 4 || saved <= 0 {
		t.Fatalf("the objects have %d forms of blocks, and save %d bytes", len(found), saved)
	}
	return found
}

func corruptInJournal(t *testing.T, dir string, block []byte) {
	files, err := filepath.Glob(filepath.Join(dir, "store", "journal", "*"))
	noError(t, err)
	for _, file := range files {
		content, err := os.ReadFile(file)
		noError(t, err)
		if at := bytes.Index(content, block); at >= 0 {
			clear(content[at:][:len(block)])
			noError(t, os.WriteFile(file, content, 0o600))
			return
		}
	}
	t.Fatalf("none of %v has the block", files)
}
