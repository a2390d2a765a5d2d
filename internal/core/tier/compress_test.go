package tier

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/core/tier/tiertest"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/recordgen"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

var codecs = []frames.Codec{frames.None, frames.Fast, frames.Small}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var testKey = stream.NewDataKey(1, [stream.DataKeySize]byte{}, rand.NewChaCha8([32]byte{}))

// inForm returns a plain block as the log stores it with a codec, and with or without encryption.
func inForm(b stream.Block, codec frames.Codec, sealed bool) stream.Block {
	var (
		records []stream.Record
		seal    *stream.Seal
	)
	for _, r := range b.All() {
		records = append(records, r)
	}
	if sealed {
		seal = must(testKey.Seal())
	}
	switch {
	case codec != frames.None:
		body := frames.Append(nil, codec, stream.AppendBlockBody(nil, records))
		return must(stream.ParseStoredBlock(stream.AppendCompressedBlock(nil, b.Header(), body, shardID(0), seal)))
	case sealed:
		return must(stream.ParseStoredBlock(stream.AppendSealedBlock(nil, b.Header(), records, shardID(0), seal)))
	}
	return b
}

func allInForm(blocks []storedBlock, codec frames.Codec, sealed bool) []storedBlock {
	for i := range blocks {
		blocks[i].block = inForm(blocks[i].block, codec, sealed)
	}
	return blocks
}

// eventBlocks returns what puts of the load tester's JSON events to random shards leave in the log, and
// the size of their records.
func eventBlocks(shards, puts, recordsPerPut int) (all []storedBlock, putBytes int64) {
	template, state, rng := recordgen.Events(), recordgen.NewState(1), rand.New(rand.NewPCG(1, 1))
	state.Time = time.Date(2026, time.January, 1, 12, 0, 0, 0, time.UTC)
	byShard, records := make([][]storedBlock, shards), make([]stream.Record, recordsPerPut)
	for range puts {
		h := stream.BlockHeader{First: stream.Position(state.Number + 1), ArrivedMs: state.Time.UnixMilli()}
		for i := range records {
			state.Number, state.Time, state.Key = state.Number+1, state.Time.Add(time.Millisecond), fmt.Sprint("key-", rng.IntN(100_000))
			records[i] = stream.Record{PartitionKey: state.Key, Data: template.Append(records[i].Data[:0], state)}
		}
		shard, b := rng.IntN(shards), must(stream.ParseBlock(stream.AppendBlock(nil, h, records)))
		byShard[shard] = append(byShard[shard], storedBlock{uint32(shard), b, uint64(len(byShard[shard]) * recordsPerPut)})
		putBytes += int64(b.Header().Bytes)
	}
	for _, blocks := range byShard {
		all = append(all, blocks...)
	}
	return all, putBytes
}

func withNoise(blocks []storedBlock) []storedBlock {
	for i := range blocks {
		h := blocks[i].block.Header()
		blocks[i].block = must(stream.ParseBlock(stream.AppendBlock(nil, h, []stream.Record{{Data: testenv.Noise(fmt.Sprint(i), int(h.Bytes))}})))
	}
	return blocks
}

func wantBlocks(t *testing.T, store Source, ref Ref, want []storedBlock) {
	t.Helper()
	err := Scan(t.Context(), store, ref, func(id stream.ShardID, b stream.Block, before uint64) error {
		if len(want) == 0 || id != shardID(want[0].shard) || before != want[0].before || !bytes.Equal(b.Encoded(), want[0].block.Encoded()) {
			return fmt.Errorf("unexpected block %+v of shard %d", b.Header(), id.Index)
		}
		want = want[1:]
		return nil
	})
	if err != nil || len(want) > 0 {
		t.Fatalf("%d blocks are missing: %v", len(want), err)
	}
}

// The object is only read, because another version of the codec's library may write other bytes.
func TestGoldenCompressedObject(t *testing.T) {
	const object = "01ae00003b0000b27bda97" +
		"00ae01205300000001dd002800000000e8034101100000290101c50628280000006b013d0015181fd59dd9a1150002ec0000023d0015189170ea4f" +
		"000000005700000001000000ae9663e601000000000000000100000000000000e8030000000000000000000000000000" +
		"0100000057000000010000000b9203a602000000000000000200000000000000e8030000000000000000000000000000" +
		"01000000000000000200000046000000d5416dba00000000000000000000000000000000000000000000000000000000" +
		"05000000000000000200000002000000524e4c54b157a1e7"
	store := &tiertest.Store{}
	store.Set(objectName, must(hex.DecodeString(object)))
	wantBlocks(t, store, Ref{objectName, 238, 168, 0xe7a157b1}, evenBlocks(2, 1, 40))
}

func TestSinglePutsToAWideStreamShrink(t *testing.T) {
	for _, shards := range []int{8, 1000, 10_000} { // down to one record in most shards that have any
		blocks, putBytes := eventBlocks(shards, 3000, 1)
		for codec, limit := range map[frames.Codec]float64{frames.Fast: 0.45, frames.Small: 0.35} {
			store, ref := uploadedWith(t, codec, blocks)
			if got := float64(ref.Bytes) / float64(putBytes); got > limit {
				t.Errorf("%d shards, %s: %.2f bytes for each byte put, want at most %.2f", shards, codec, got, limit)
			}
			wantBlocks(t, store, ref, blocks)
		}
	}
}

func TestWhatDoesNotShrinkIsStoredAsItIs(t *testing.T) {
	for name, c := range map[string]struct {
		blocks []storedBlock
		tried  bool
	}{
		"noise":                   {withNoise(evenBlocks(20, 10, 1000)), true},
		"sealed blocks":           {allInForm(evenBlocks(20, 10, 1000), frames.None, true), false},
		"large compressed blocks": {allInForm(evenBlocks(2, 2, poorBlockBytes), frames.Fast, false), false},
		"blocks above the limit":  {evenBlocks(2, 1, MaxPageBytes), false},
	} {
		_, want := uploaded(t, c.blocks)
		w := NewWriter(io.Discard)
		w.Compress(frames.Small)
		if err := adding(c.blocks)(w); err != nil {
			t.Fatal(err)
		}
		if got, tried := must(w.Finish(objectName)), len(w.encoded) > 0; got != want || tried != c.tried {
			t.Errorf("%s: got %+v, want %+v; the codec ran: %t", name, got, want, tried)
		}
	}
}

func TestCompressionResumesAfterNoise(t *testing.T) {
	const half = 40
	blocks := evenBlocks(2*half, 1, sharedPageBytes) // a page each
	withNoise(blocks[:half])
	store, ref := uploadedWith(t, frames.Fast, blocks)
	if skipped := half - len(must(readIndex(t.Context(), store, ref)).compressed); skipped < 1 || skipped > maxSkippedPages {
		t.Errorf("%d pages were skipped, want 1 to %d", skipped, maxSkippedPages)
	}
}

func TestAReadDownloadsByExpandedSize(t *testing.T) {
	blocks, _ := eventBlocks(1, 40, 100)
	store, ref := uploaded(t, allInForm(blocks, frames.Fast, false))
	c := NewClient(store, 0)
	defer c.Close()
	const limit = 400 << 10 // the records of two chunks
	res := must(c.Read(t.Context(), ref, Query{Shard: shardID(0), MaxRecords: 10_000, MaxBytes: limit}))
	if needed := c.Stats().CacheMisses; len(res.Blocks) != 8 || needed > 4 {
		t.Errorf("got %d blocks from %d pages, want 8 from at most 4", len(res.Blocks), needed)
	}
}

func TestTheCacheCountsExpandedPages(t *testing.T) {
	const shards, recordBytes, memory = 4000, 1000, 1 << 20
	store, ref := uploadedWith(t, frames.Fast, evenBlocks(shards, 1, recordBytes))
	synctest.Test(t, func(t *testing.T) {
		c := slowClient(t, store, memory)
		for shard := range uint32(shards) {
			if n, err := readShard(t.Context(), c, ref, shard, 1<<20); n != 1 || err != nil {
				t.Fatalf("shard %d: %d blocks, %v", shard, n, err)
			}
			if read := c.Stats().ReadBytes - uint64(ref.IndexBytes); shard == 0 && read > sharedPageBytes/8 {
				t.Errorf("the reader of one shard downloaded %d bytes", read)
			}
		}
		synctest.Wait()
		s, held := c.Stats(), int64(0)
		for _, e := range c.cache.entries {
			held += int64(len(e.page.blocks)) * recordBytes
		}
		if ref.Bytes > memory || held > s.CacheBytes || s.CacheBytes > memory || int64(s.ReadBytes) != ref.Bytes || s.Gets.Total > 70 {
			t.Errorf("an object of %d bytes left %d bytes of records in the cache: %+v", ref.Bytes, held, s)
		}
	})
}

// Check reads only the index, so these claims are rejected before anything is allocated for them.
func TestInvalidPagesAreRejectedByTheIndex(t *testing.T) {
	store, intact := uploadedWith(t, frames.Fast, evenBlocks(4, 1, sharedPageBytes/3))
	data := store.Get(objectName)
	const count = 4 * entryBytes
	const first, second = count + pageCountBytes, count + pageCountBytes + pageEntryBytes
	for _, c := range []struct {
		offset int64 // in the index
		value  uint32
		want   string
	}{
		{4, MaxPageBytes, "the limit is"},
		{count, math.MaxUint32, "number of compressed pages"},
		{first, math.MaxUint32, "range of chunks"},
		{first + 4, 0, "range of chunks"},
		{first + 4, math.MaxUint32, "range of chunks"},
		{second, 1, "range of chunks"},
		{first + 8, 0, "cannot store"},
		{first + 8, math.MaxUint32, "cannot store"},
		{first + 8, 1, "the index covers"},
		{int64(intact.IndexBytes) - 16, math.MaxUint32, "number of entries"},
		{int64(intact.IndexBytes) - 12, versionPlain, "number of entries"},
		{int64(intact.IndexBytes) - 12, 3, "unknown format"},
	} {
		changed := bytes.Clone(data)
		le.PutUint32(changed[intact.indexOffset()+c.offset:], c.value)
		ref := repairSums(changed, intact.IndexBytes)
		store.Set(objectName, changed)
		err := Check(t.Context(), store, ref)
		if wantNamed(t, err, stream.CodeCorrupt); !strings.Contains(err.Error(), c.want) {
			t.Errorf("%d at offset %d: got %v, want %q", c.value, c.offset, err, c.want)
		}
	}
}

// repairSums makes the checksums of an object's index and compressed pages match, and returns its Ref.
func repairSums(data []byte, indexBytes uint32) Ref {
	ref := Ref{Name: objectName, Bytes: int64(len(data)), IndexBytes: indexBytes}
	if ref.validate() != nil {
		return ref
	}
	encoded := data[ref.indexOffset():]
	repairIndex := func() {
		ref.Sum = crc32.Checksum(encoded[:len(encoded)-sumBytes], castagnoli)
		le.PutUint32(encoded[len(encoded)-sumBytes:], ref.Sum)
	}
	repairIndex()
	if x, err := parseIndex(encoded, ref); err == nil {
		for i, p := range x.compressed {
			x.compressed[i].sum = crc32.Checksum(data[p.offset:p.end()], castagnoli)
		}
		copy(encoded, x.encode())
		repairIndex()
	}
	return ref
}
