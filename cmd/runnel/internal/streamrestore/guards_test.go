package streamrestore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// backedUp returns a backup of a new stream "s" with a little under 2 MiB.
func (w *world) backedUp() *Source {
	w.must(w.broker.CreateStream(w.Context(), broker.StreamSpec{Name: "s", Shards: 1, Compression: compression.None}))
	w.put("s", 190, 10<<10)
	w.backup()
	return w.find("s")
}

func TestPartialStreamNeverLooksWhole(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w, ctx := start(t, 1), t.Context()
		src := w.backedUp()
		var dropped *writeRequest
		_, err := w.restoreThrough(src, "copy", func(req *writeRequest) error {
			if req.Parts[0].Offset > 0 {
				dropped = req
				return nil
			}
			return w.write(req)
		})
		w.wantError(err, "is incomplete")
		_, err = w.broker.Iterator(ctx, "copy", stream.ShardName(0), stream.From{Kind: stream.TrimHorizon})
		w.wantError(err, "does not exist")
		_, err = w.broker.Put(ctx, "copy", []stream.PutRecord{{PartitionKey: "k"}})
		w.wantError(err, "not found")

		_, err = restore.Verify(ctx, restore.Config{From: w.backups, Manifest: w.backup(), Random: rand.Reader, Now: time.Now})
		w.must(err)
		_, err = Find(ctx, w.backups, "", "copy")
		w.wantError(err, "no backup has")
		_, err = w.restore(w.find("s"), "copy")
		w.wantError(err, "unfinished restore of another backup")

		dropped.Parts[0].Offset += 1000
		w.wantError(w.write(dropped), "cannot continue")
		dropped.Parts[0].Blocks = [][]byte{{1, 2, 3}}
		w.wantError(w.write(dropped), "corrupt")
		w.must(w.broker.DeleteStream(ctx, "copy", false))
		w.wantError(w.write(dropped), "deleted during its restore")
		dropped.StreamId = uint64(src.Stream.ID)
		w.wantError(w.write(dropped), "is not being restored")
	})
}

func TestLiveStreamsKeepTheirRoom(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const total = 100 << 30
		var disk *faultfs.Sized
		w := start(t, 3, func(cfg *node.Config) {
			disk = &faultfs.Sized{FS: storage.NewCrashableMem(), TotalBytes: total}
			cfg.FS = disk
		})
		w.client = w.nodes[0].Client(t, client.WithTimeout(3*time.Second))
		src, want := w.backedUp(), w.contents("s")
		setCap := func(to caps.Cap) {
			_, err := w.broker.Caps().SetAccount(t.Context(), w.broker.Account(), func(c *caps.Cap) { *c = to })
			w.must(err)
		}
		disk.UsedBytes.Store(total / 100 * 92)
		_, err := w.restore(src, "copy")
		w.wantError(err, w.nodes[2].ID()+" is nearly full")
		disk.UsedBytes.Store(0)
		setCap(caps.Cap{Bytes: 2 << 20, Expire: true})
		_, err = w.restore(src, "copy")
		w.wantError(err, "90% of its storage cap")
		setCap(caps.Cap{Regions: []string{w.broker.Region()}})
		for _, n := range w.nodes { // two of them forward the request to the leader
			w.client = n.Client(t, client.WithTimeout(3*time.Second))
			_, err = w.restore(src, w.broker.Account()+"/eu-west-1/copy")
			w.wantError(err, "Region not allowed")
		}
		_, err = w.restore(src, "copy")
		w.must(err)
		w.wantContents("copy", want)
		w.wantContents("s", want)
	})
}

func TestRestoreNeedsAnOperatorAndTheKeyRing(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := withRing(t)
		w := start(t, 1, ring)
		testcluster.Create(t, w.client, "s", 1)
		w.must(w.broker.StartEncryption(t.Context(), "s", keyring.DefaultAlias))
		w.put("s", 5, 10)
		w.backup()
		src := w.find("s")
		_, err := start(t, 1).restore(src, "s")
		w.wantError(err, "no key ring")

		// The new stream has the original's ID and key number, but another data key.
		strict := start(t, 1, ring, func(cfg *node.Config) { cfg.Auth, cfg.NoLocalOperators = auth.Strict, true })
		signIn := func(id, action string) {
			policy := `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"` + action + `","Resource":"*"}]}`
			w.must(strict.broker.AddKey(t.Context(), broker.AccessKey{ID: id, Secret: "secret", Account: w.broker.Account(), Policies: []string{policy}}))
			strict.client = strict.nodes[0].Client(t, client.WithKey(id, "secret", ""))
		}
		signIn("AKIAUSER000000000000", "kinesis:*")
		_, begin := strict.restore(src, "s")
		_, finish := strict.client.StreamRestores().FinishStreamRestore(t.Context(), &runnelv1.FinishStreamRestoreRequest{})
		for _, err := range []error{begin, strict.write(&writeRequest{}), finish} {
			if stream.CodeOf(err) != stream.CodeAccessDenied {
				t.Errorf("a user's call: %v", err)
			}
		}
		signIn("AKIAOPERATOR00000000", "runnel:*")
		_, err = strict.restore(src, "s")
		w.must(err)
		strict.wantContents("s", w.contents("s"))
	})
}

// TestOnlyListedBlocksAreCopied has packs at positions 1 to 4. The second was rejected, and the third is lost.
func TestOnlyListedBlocksAreCopied(t *testing.T) {
	file := []byte("RNLB\x01")
	for p := stream.Position(1); p <= 4; p++ {
		h := stream.BlockHeader{First: p, Count: 1, ArrivedMs: 1}
		block := stream.AppendBlock(nil, h, []stream.Record{{PartitionKey: "k"}})
		if p == 3 {
			block = stream.AppendLostBlock(nil, h, len(block))
		}
		var packer stream.Packer
		packer.Add(0, block)
		file = backup.AppendRow(file, key.BlockKey{Group: 1, Class: 7, Segment: 1, Shard: key.Packs(1), First: p}.Append(nil), packer.Finish(block))
	}
	dir, sum := backup.Dir(t.TempDir()), fmt.Sprintf("%x", sha256.Sum256(file))
	walk := func(packs ...byte) (res Result, sent *writeRequest, err error) {
		in := &container{increments: [][]backup.Piece{{{SHA256: sum, Bytes: int64(len(file)), Rows: 4}}}}
		sh := &shard{Shard: &metadata.Shard{}, extents: []extent{{in: in, first: 1, last: stream.MaxPosition, packs: packs}}, checkpoints: []checkpoint{{group: "g"}}}
		sh.checkpoints[0].Next = 3
		src := &Source{Stream: &metadata.Stream{ID: 1}, from: dir, shards: []*shard{sh}}
		write := func(_ context.Context, req *writeRequest, _ int) error {
			sent = req
			return nil
		}
		err = src.walk(t.Context(), src.cursors([]string{"g"}), &sender{src: src, settings: &metadata.Settings{}, write: write, result: &res})
		return res, sent, err
	}
	if _, _, err := walk(1); !errors.Is(err, backup.ErrDamaged) {
		t.Errorf("a missing file: %v", err)
	}
	if err := dir.Put(t.Context(), "data/"+sum[:2]+"/"+sum, file); err != nil {
		t.Fatal(err)
	}
	res, sent, err := walk(1, 2, 1)
	if err != nil || res.LostRecords != 1 || len(sent.Parts[0].Blocks) != 2 || sent.Parts[0].Checkpoints[0].Processed != 1 {
		t.Errorf("got %+v, %v, %v", res, sent, err)
	}
	if _, _, err := walk(1, 2, 1, 1); !errors.Is(err, backup.ErrDamaged) {
		t.Errorf("a missing block: %v", err)
	}
}
