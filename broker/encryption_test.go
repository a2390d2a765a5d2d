package broker

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// ring is a key ring that a test may change while nodes use it.
type ring struct {
	mu sync.Mutex
	*keyring.Ring
}

func (r *ring) GenerateDataKey(ctx context.Context, name, purpose string) (keyring.DataKey, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.Ring.GenerateDataKey(ctx, name, purpose)
}

func (r *ring) Decrypt(ctx context.Context, wrapped []byte, purpose string) (keyring.Secret, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.Ring.Decrypt(ctx, wrapped, purpose)
}

// set puts the key of an alias into a state.
func (r *ring) set(t *testing.T, name string, to keyring.State) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	k, err := r.Find(name)
	if err != nil {
		t.Fatal(err)
	}
	k.State = to
}

var rings sync.Map // of tests, by name

// ringOf is the ring of a test: the nodes that it starts one after the other have the same.
func ringOf(t *testing.T) *ring {
	t.Helper()
	if r, ok := rings.Load(t.Name()); ok {
		return r.(*ring)
	}
	r := &ring{Ring: &keyring.Ring{}}
	for _, alias := range []string{keyring.DefaultAlias, "alias/other"} {
		if _, err := r.Create(alias, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	rings.Store(t.Name(), r)
	t.Cleanup(func() { rings.Delete(t.Name()) })
	return r
}

// encrypt has new records of a stream encrypted with a key, or with "" not.
func (n *node) encrypt(name, keyID string) {
	n.t.Helper()
	ctx := testContext(n.t)
	err := n.StartEncryption(ctx, name, keyID)
	if keyID == "" {
		s, _ := n.meta.Stream(name)
		err = n.StopEncryption(ctx, name, s.Settings().KeyID)
	}
	if err != nil {
		n.t.Fatal(err)
	}
	n.active(name)
}

// texts are the records of a stream's first shard, with a star behind encrypted ones.
func (n *node) texts(name string) string {
	n.t.Helper()
	records, _ := n.readShard(n.iterator(name, 0, From{Kind: TrimHorizon}))
	var out []string
	for _, r := range records {
		if r.stamp.Encrypted {
			r.data += "*"
		}
		out = append(out, r.data)
	}
	return strings.Join(out, " ")
}

// blocks calls each with every stored block.
func (n *node) blocks(each func(k, v []byte)) {
	n.t.Helper()
	for _, g := range n.groups.All() {
		lo, hi := key.AllBlockBounds(g.ID)
		it, err := n.store.NewIter(lo, hi)
		if err != nil {
			n.t.Fatal(err)
		}
		for ok := it.First(); ok; ok = it.Next() {
			each(bytes.Clone(it.Key()), bytes.Clone(it.Value()))
		}
		if err := it.Close(); err != nil {
			n.t.Fatal(err)
		}
	}
}

// storedBlocks calls each with every block in the node's store.
func (n *node) storedBlocks(each func(stream.Block)) {
	n.t.Helper()
	n.blocks(func(k, v []byte) {
		at, _ := key.ParseBlock(k)
		if err := shardlog.EachBlock(at, v, func(_ key.BlockKey, b stream.Block) { each(b) }); err != nil {
			n.t.Error(err)
		}
	})
}

func TestOnlyRecordsPutWhileEncryptedAreSealed(t *testing.T) {
	files := storage.NewCrashableMem()
	n := startNode(t, files, Config{})
	n.create("s", 1)
	n.put("s", "k", "before")
	n.encrypt("s", keyring.DefaultAlias)
	n.put("s", "k", "during")
	n.encrypt("s", "alias/other")
	n.put("s", "k", "with-another")
	n.encrypt("s", "")
	n.put("s", "k", "after")
	const want = "before during* with-another* after"
	for _, where := range []string{"in the cache", "in the cache, opened"} {
		if got := n.texts("s"); got != want {
			t.Errorf("%s: %s", where, got)
		}
	}
	stored := ""
	n.blocks(func(_, v []byte) {
		for _, text := range []string{"before", "during", "with-another", "after"} {
			if bytes.Contains(v, []byte(text)) {
				stored += text + " "
			}
		}
	})
	if stored != "before after " {
		t.Errorf("readable on the disk: %s", stored)
	}
	n = n.restart(files, Config{})
	if got := n.texts("s"); got != want {
		t.Errorf("after a restart: %s", got)
	}
}

// What was acknowledged survives a power cut, and the process that comes after it uses no nonce of the one
// before, though it gives the same positions again.
func TestEncryptionSurvivesPowerCuts(t *testing.T) {
	files := storage.NewCrashableMem()
	n := startNode(t, files, Config{})
	n.create("s", 1)
	n.encrypt("s", keyring.DefaultAlias)
	want := ""
	nonces := map[string]stream.Position{}
	for i := range 3 {
		n.put("s", "k", fmt.Sprint("a", i))
		n.put("s", "k", fmt.Sprint("b", i))
		want += fmt.Sprintf(" a%d* b%d*", i, i)
		cut := crashed(files)
		n.put("s", "k", "lost")
		n.storedBlocks(func(b stream.Block) {
			if !b.Sealed() {
				t.Fatalf("the block at %d is not sealed", b.Header().First)
			}
			nonce := string(b.Encoded()[40:64])
			if at, ok := nonces[nonce]; ok && at != b.Header().First {
				t.Errorf("the blocks at %d and %d have the same nonce", at, b.Header().First)
			}
			nonces[nonce] = b.Header().First
		})
		n.stop()
		files = cut
		n = startNode(t, files, Config{})
		if got := " " + n.texts("s"); got != want {
			t.Fatalf("after cut %d:%s", i, got)
		}
	}
	if len(nonces) != 9 {
		t.Errorf("%d blocks have %d nonces", 9, len(nonces))
	}
}

// elapsedClock is elapsed time that a test may move.
type elapsedClock struct{ ahead atomic.Int64 }

func (c *elapsedClock) now() time.Duration {
	return time.Duration(time.Now().UnixNano()) + time.Duration(c.ahead.Load())
}

// Without its key nothing encrypted is put or read, on the disk or in the cache; what is not
// encrypted is. Nothing counts as damaged.
func TestDisabledKey(t *testing.T) {
	elapsed := &elapsedClock{}
	n := startNode(t, storage.NewCrashableMem(), Config{elapsed: elapsed.now})
	n.create("s", 1)
	n.put("s", "k", "before")
	n.encrypt("s", keyring.DefaultAlias)
	during := n.put("s", "k", "during")[0].Sequence
	if got := n.texts("s"); got != "before during*" {
		t.Fatal(got)
	}
	ringOf(t).set(t, keyring.DefaultAlias, keyring.Disabled)
	elapsed.ahead.Add(int64(time.Minute))
	_, err := n.Put(testContext(t), "s", []PutRecord{{PartitionKey: "k", Data: []byte("x")}})
	wantCode(t, err, stream.CodeKeyDisabled, "disabled")
	_, err = n.Read(testContext(t), n.iterator("s", 0, From{Kind: AtSequence, Sequence: during.String()}), 10)
	wantCode(t, err, stream.CodeKeyDisabled, "disabled")
	res, err := n.Read(testContext(t), n.iterator("s", 0, From{Kind: TrimHorizon}), 10)
	if err != nil || len(res.Blocks) != 1 || res.MillisBehind == 0 {
		t.Fatalf("what is not encrypted: %+v, %v", res, err)
	}
	_, err = n.Read(testContext(t), res.NextToken, 10)
	wantCode(t, err, stream.CodeKeyDisabled, "disabled")
	wantCode(t, n.StartEncryption(testContext(t), "s", keyring.DefaultAlias), stream.CodeKeyDisabled, "disabled")
	wantCode(t, n.StartEncryption(testContext(t), "s", "alias/none"), stream.CodeKeyNotFound, "alias/none")

	ringOf(t).set(t, keyring.DefaultAlias, keyring.Enabled)
	elapsed.ahead.Add(int64(time.Minute))
	n.put("s", "k", "again")
	if got := n.texts("s"); got != "before during* again*" {
		t.Error(got)
	}
}

// A bit that flips in a sealed block is found by the checksum, which needs no key; a block that was
// changed together with its checksum when it is opened. Neither is served, and what is sound is.
func TestDamageInSealedBlocks(t *testing.T) {
	for what, change := range map[string]func(v []byte){
		"a flipped bit": func(v []byte) { v[len(v)-30] ^= 1 },
		"a record changed with its checksum": func(v []byte) {
			v[len(v)-30] ^= 1
			binary.LittleEndian.PutUint32(v[len(v)-4:], crc32.Checksum(v[:len(v)-4], crc32.MakeTable(crc32.Castagnoli)))
		},
	} {
		t.Run(what, func(t *testing.T) {
			files := storage.NewCrashableMem()
			n := startNode(t, files, Config{})
			n.create("s", 1)
			n.encrypt("s", keyring.DefaultAlias)
			n.put("s", "k", "sound")
			damaged := n.put("s", "k", "damaged")[0].Sequence
			batch := n.store.NewBatch()
			defer batch.Close()
			n.blocks(func(k, v []byte) {
				if b, err := key.ParseBlock(k); err != nil || b.First != damaged.Position {
					return
				}
				block := v[:len(v)-stream.PackOverhead-stream.PackBlockOverhead]
				change(block)
				var packer stream.Packer
				packer.Add(0, block)
				batch.Set(k, packer.Finish(block))
			})
			if err := batch.Commit(true); err != nil {
				t.Fatal(err)
			}
			n = n.restart(files, Config{})
			_, err := n.Read(testContext(t), n.iterator("s", 0, From{Kind: AtSequence, Sequence: damaged.String()}), 10)
			wantCode(t, err, stream.CodeCorrupt, "data is corrupt")
			if !strings.Contains(err.Error(), fmt.Sprintf("position %d", damaged.Position)) {
				t.Errorf("the damage is not named: %v", err)
			}
			res, err := n.Read(testContext(t), n.iterator("s", 0, From{Kind: TrimHorizon}), 1)
			if err != nil || len(res.Blocks) != 1 {
				t.Errorf("the sound one: %+v, %v", res, err)
			}
		})
	}
}

func TestDataKeysAreRenewedInTime(t *testing.T) {
	wall := &clock{}
	n := startNode(t, storage.NewCrashableMem(), Config{Now: wall.Now})
	n.create("s", 1)
	n.create("plain", 1)
	n.encrypt("s", keyring.DefaultAlias)
	n.put("s", "k", "one")
	newest := func() uint32 {
		s, _ := n.meta.Stream("s")
		k, _ := s.Settings().NewestKey()
		return k.Number
	}
	for _, step := range []struct {
		wait time.Duration
		want uint32
	}{{0, 1}, {control.DataKeyLife - time.Hour, 1}, {2 * time.Hour, 2}, {time.Hour, 2}} {
		wall.advance(step.wait)
		n.control.RenewDataKeys(testContext(t))
		if got := newest(); got != step.want {
			t.Fatalf("after %v more key %d is in use, want %d", step.wait, got, step.want)
		}
	}
	if s, _ := n.meta.Stream("plain"); len(s.Settings().DataKeys) != 0 {
		t.Error("a plain stream has a data key")
	}
}

// A put that was routed by what was known before the encryption began, or ended, is stored as the stream
// is now: no leader stores plain records because it has not heard.
func TestPutsThatHaveNotHeardOfTheEncryption(t *testing.T) {
	files := storage.NewCrashableMem()
	n := startNode(t, files, Config{})
	n.create("s", 1)
	late := func(data string, s *metadata.Stream) {
		t.Helper()
		results, err := n.ingest.PutInto(testContext(t), s, nil, []PutRecord{{PartitionKey: "k", Data: []byte(data)}}, true)
		if err := errors.Join(err, resultError(results)); err != nil {
			t.Fatal(err)
		}
	}
	before, _ := n.meta.Stream("s")
	n.encrypt("s", keyring.DefaultAlias)
	late("during", before)
	during, _ := n.meta.Stream("s")
	n.encrypt("s", "alias/other")
	late("with-another", during)
	n.storedBlocks(func(b stream.Block) {
		if b.KeyNumber() != uint32(b.Header().First) {
			t.Errorf("a block is sealed with key %d", b.KeyNumber())
		}
	})
	if err := n.SplitShard(testContext(t), "s", "0", stream.HashKey{Hi: 1 << 63}); err != nil {
		t.Fatal(err)
	}
	n.active("s")
	after, _ := n.meta.Stream("s")
	for _, sh := range after.OpenShards() {
		if st, _ := n.groups.Get(sh.Group).Machine.Shard(sh.ID); st.Sealing.Takes(1) || !st.Sealing.Takes(2) {
			t.Errorf("a child takes records as %+v says", st.Sealing)
		}
	}
	n.encrypt("s", "")
	n.put("s", "k", "after")
	if got := texts(withoutWriter(n.readStream("s"))); got != "duringwith-anotherafter" {
		t.Error(got)
	}
}
