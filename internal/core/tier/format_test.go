package tier

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/core/tier/tiertest"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

const objectName = "cluster/1/object"

type storedBlock struct {
	shard  uint32
	block  stream.Block
	before uint64
}

func shardID(index uint32) stream.ShardID { return stream.ShardID{Stream: 5, Index: index} }

func newBlock(first stream.Position, arrivedMs int64, records, recordBytes int) stream.Block {
	r := stream.Record{PartitionKey: "k", Data: bytes.Repeat([]byte{byte(first)}, recordBytes)}
	b, err := stream.ParseBlock(stream.AppendBlock(nil, stream.BlockHeader{First: first, ArrivedMs: arrivedMs}, slices.Repeat([]stream.Record{r}, records)))
	if err != nil {
		panic(err)
	}
	return b
}

// evenBlocks returns the same number of single-record blocks for each shard.
func evenBlocks(shards, each, recordBytes int) (all []storedBlock) {
	for s := range shards {
		for i := range each {
			all = append(all, storedBlock{uint32(s), newBlock(stream.Position(1+i*shards+s), int64(1000+i), 1, recordBytes), uint64(i)})
		}
	}
	return all
}

func adding(blocks []storedBlock) func(*Writer) error {
	return func(w *Writer) error {
		for _, b := range blocks {
			if err := w.Add(shardID(b.shard), b.block, b.before); err != nil {
				return err
			}
		}
		return nil
	}
}

func uploaded(t testing.TB, blocks []storedBlock) (*tiertest.Store, Ref) {
	t.Helper()
	return uploadedWith(t, frames.None, blocks)
}

func uploadedWith(t testing.TB, codec frames.Codec, blocks []storedBlock) (*tiertest.Store, Ref) {
	t.Helper()
	store := &tiertest.Store{}
	ref, err := Upload(t.Context(), store, objectName, func(w *Writer) error {
		w.Compress(codec)
		return adding(blocks)(w)
	})
	if err != nil {
		t.Fatal(err)
	}
	return store, ref
}

// wantNamed checks the code of err, and that the part of it that clients receive names the object.
func wantNamed(t *testing.T, err error, code stream.Code) {
	t.Helper()
	if e, ok := errors.AsType[*stream.Error](err); !ok || e.Code != code || !strings.Contains(e.Message, objectName) {
		t.Fatalf("got %v (%s), want %s with the object's name", err, stream.CodeOf(err), code)
	}
}

// The example of docs/internals/formats/tier.md.
func TestGoldenObject(t *testing.T) {
	store, ref := uploaded(t, []storedBlock{{3, newBlock(7, 1000, 1, 1), 2}})
	const want = "2c000000" + "01000000010000000700000000000000e80300000000000002000000000000000100010000006b07dca90eca" +
		"030000003000000001000000ad82a47e07000000000000000700000000000000e8030000000000000200000000000000" +
		"05000000000000000100000001000000524e4c54ebf2c928"
	if got := hex.EncodeToString(store.Get(objectName)); got != want {
		t.Errorf("got %s", got)
	}
	if ref != (Ref{objectName, 120, 72, 0x28c9f2eb}) {
		t.Errorf("got %#v", ref)
	}
}

func TestEveryFlippedBitAndTruncationIsNamed(t *testing.T) {
	for _, codec := range codecs {
		t.Run(codec.String(), func(t *testing.T) { flipAndTruncate(t, codec) })
	}
}

func flipAndTruncate(t *testing.T, codec frames.Codec) {
	store, ref := uploadedWith(t, codec, evenBlocks(2, 2, 20))
	if pages := must(readIndex(t.Context(), store, ref)).compressed; (len(pages) == 0) != (codec == frames.None) {
		t.Fatalf("%d compressed pages", len(pages))
	}
	intact := store.Get(objectName)
	check := func(data []byte) {
		store.Set(objectName, data)
		wantNamed(t, Verify(t.Context(), store, ref), stream.CodeCorrupt)
		c := NewClient(store, 0)
		defer c.Close()
		_, err0 := readShard(t.Context(), c, ref, 0, 1<<20)
		_, err1 := readShard(t.Context(), c, ref, 1, 1<<20)
		wantNamed(t, errors.Join(err0, err1), stream.CodeCorrupt)
	}
	for bit := range 8 * len(intact) {
		data := bytes.Clone(intact)
		data[bit/8] ^= 1 << (bit % 8)
		check(data)
	}
	for n := range intact {
		check(intact[:n])
	}
}

func TestValidButForeignContentsAreRejected(t *testing.T) {
	store, ref := uploaded(t, []storedBlock{{3, newBlock(7, 1000, 1, 1), 0}})
	twin, err := stream.ParseBlock(stream.AppendBlock(nil, stream.BlockHeader{First: 7, ArrivedMs: 1000}, []stream.Record{{PartitionKey: "k", Data: []byte("x")}}))
	if err != nil {
		t.Fatal(err)
	}
	spliced := bytes.Clone(store.Get(objectName))
	copy(spliced[lengthBytes:], twin.Encoded())
	other, _ := uploaded(t, []storedBlock{{3, twin, 0}})
	for _, data := range [][]byte{spliced, other.Get(objectName)} {
		store.Set(objectName, data)
		wantNamed(t, Verify(t.Context(), store, ref), stream.CodeCorrupt)
	}
}

func TestWriterRejects(t *testing.T) {
	opened := newBlock(20, 1000, 1, 1).Encoded()
	opened[1] = 2
	le.PutUint32(opened[len(opened)-4:], crc32.Checksum(opened[:len(opened)-4], castagnoli))
	decrypted, err := stream.ParseBlock(opened)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		id    stream.ShardID
		block stream.Block
	}{
		"an earlier shard":      {shardID(2), newBlock(20, 1000, 1, 1)},
		"overlapping positions": {shardID(3), newBlock(11, 1000, 1, 1)},
		"an earlier arrival":    {shardID(3), newBlock(20, 999, 1, 1)},
		"another stream":        {stream.ShardID{Stream: 6, Index: 4}, newBlock(20, 1000, 1, 1)},
		"an empty block":        {shardID(4), stream.Block{}},
		"a decrypted block":     {shardID(3), decrypted},
		"decrypted, compressed": {shardID(3), must(testKey.Open(inForm(newBlock(20, 1000, 1, 100), frames.Fast, true), shardID(0)))},
	} {
		w := NewWriter(io.Discard)
		if err := w.Add(shardID(3), newBlock(10, 1000, 2, 1), 0); err != nil {
			t.Fatal(err)
		}
		if w.Add(c.id, c.block, 2) == nil {
			t.Errorf("accepted %s", name)
		}
	}
}

func TestUploadFailures(t *testing.T) {
	store, fill, failure := &tiertest.Store{}, adding(evenBlocks(2, 2, 10)), errors.New("failure")
	if _, err := Upload(t.Context(), store, objectName, func(*Writer) error { return failure }); err != failure || len(store.Names()) > 0 {
		t.Errorf("a failure of the source gave %v and left %v", err, store.Names())
	}
	for _, c := range []struct {
		afterPut func() error
		want     stream.Code
	}{
		{func() error { return failure }, stream.CodeUnavailable},
		{func() error { store.Set(objectName, nil); return nil }, stream.CodeCorrupt},
		{func() error { store.Get(objectName)[45] ^= 1; return nil }, stream.CodeCorrupt},
	} {
		store.SetHook(func(_ context.Context, op tiertest.Op, _ string) error {
			if op != tiertest.Stored {
				return nil
			}
			return c.afterPut()
		})
		_, err := Upload(t.Context(), store, objectName, fill)
		wantNamed(t, err, c.want)
	}
}

// FuzzObject repairs checksums, so that mutations reach the checks behind them. An index may claim only
// sizes that the object has or that MaxPageBytes allows. Whatever Scan accepts must be accepted by a
// Writer and be readable.
func FuzzObject(f *testing.F) {
	for _, blocks := range [][]storedBlock{
		nil, evenBlocks(1, 1, 0), evenBlocks(3, 2, 2), evenBlocks(3, 1, sharedPageBytes/3), allInForm(evenBlocks(2, 2, 100), frames.Fast, false),
	} {
		for _, codec := range codecs {
			if store, ref := uploadedWith(f, codec, blocks); ref.Bytes < 1<<10 {
				f.Add(store.Get(objectName), ref.IndexBytes)
			}
		}
	}
	f.Fuzz(func(t *testing.T, data []byte, indexBytes uint32) {
		data = bytes.Clone(data)
		ref := repairSums(data, indexBytes)
		store := &tiertest.Store{}
		store.Set(objectName, data)
		if x, err := readIndex(t.Context(), store, ref); err == nil {
			for i := range x.chunks {
				if p := x.pageOf(i); p.end() > ref.indexOffset() || p.bytes > max(p.storedBytes, MaxPageBytes) {
					t.Fatalf("accepted the page %+v", p)
				}
			}
		}
		c, w := NewClient(store, 0), NewWriter(io.Discard)
		defer c.Close()
		err := Scan(t.Context(), store, ref, func(id stream.ShardID, b stream.Block, before uint64) error {
			res, err := c.Read(t.Context(), ref, Query{Shard: id, From: b.Last()})
			if err != nil || len(res.Blocks) != 1 || !bytes.Equal(res.Blocks[0].Encoded(), b.Encoded()) || res.Before != before {
				t.Fatalf("read %+v, %v", res, err)
			}
			return w.Add(id, b, before)
		})
		if err != nil {
			wantNamed(t, err, stream.CodeCorrupt)
		}
	})
}
