package restore_test

import (
	"bytes"
	"maps"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/stream"
)

// TestEncryptedStreamsNeedTheirKeyRing restores a backup of an encrypted stream, which tells no
// record, into clusters with the same key ring and without one.
func TestEncryptedStreamsNeedTheirKeyRing(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ring := &keyring.Ring{}
		if _, err := ring.Create(keyring.DefaultAlias, time.Now()); err != nil {
			t.Fatal(err)
		}
		withRing := func(cfg *node.Config) { cfg.Keys = ring }
		old, l, to := start(t, 1, "", withRing), newLedger(), backup.Dir(t.TempDir())
		old.create(t, "s", 2)
		if err := old.nodes[0].Broker().StartEncryption(t.Context(), "s", keyring.DefaultAlias); err != nil {
			t.Fatal(err)
		}
		if err := old.put(t.Context(), l, "s", "secret", 200, 1000); err != nil {
			t.Fatal(err)
		}
		m := old.backup(t, to)
		old.stop(t)
		blocks := 0
		for _, g := range m.Groups {
			for _, s := range g.Segments {
				for _, p := range s.Pieces {
					err := backup.ReadPiece(t.Context(), to, p, func(_, v []byte) error {
						blocks++
						if bytes.Contains(v, []byte("secret-")) {
							t.Error("the backup has a record in the clear")
						}
						return nil
					})
					if err != nil {
						t.Fatal(err)
					}
				}
			}
		}
		if blocks == 0 {
			t.Error("the backup has no blocks")
		}

		for range 2 { // each of them seals records of its own under the same data key
			dir, _ := restored(t, to, m)
			again := start(t, 1, dir, withRing)
			mine := &ledger{seen: l.copy()}
			if err := again.put(t.Context(), mine, "s", "after", 40, 100); err != nil {
				t.Fatal(err)
			}
			if got := again.read(t, "s"); !maps.Equal(got, mine.seen) {
				t.Errorf("%d records, not %d", len(got), len(mine.seen))
			}
			for r, err := range again.client.ReadShard(t.Context(), "s", "shardId-000000000000", client.Horizon()) {
				if err != nil || !r.Encrypted {
					t.Fatalf("record %v: encrypted %v, %v", r.Sequence, r.Encrypted, err)
				}
			}
			again.stop(t)
		}

		dir, _ := restored(t, to, m)
		without := start(t, 1, dir)
		for _, err := range without.client.ReadShard(t.Context(), "s", "shardId-000000000000", client.Horizon()) {
			if stream.CodeOf(err) != stream.CodeKeyNotFound {
				t.Errorf("without the ring: %v", err)
			}
		}
		if _, err := without.client.Put(t.Context(), "s", client.Record{PartitionKey: "k"}); stream.CodeOf(err) != stream.CodeKeyNotFound {
			t.Errorf("put without the ring: %v", err)
		}
	})
}
