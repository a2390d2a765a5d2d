package broker

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// expandedData returns the data of the records in blocks that may be compressed.
func expandedData(t *testing.T, blocks []ReadBlock) (data []string) {
	t.Helper()
	for i := range blocks {
		var err error
		if blocks[i].Block, err = blocks[i].Block.Expand(frames.Expand); err != nil {
			t.Fatal(err)
		}
	}
	return dataOf(blocks)
}

func dataOf(blocks []ReadBlock) (data []string) {
	for _, r := range (ReadResult{Blocks: blocks}).Records() {
		data = append(data, string(r.Data))
	}
	return data
}

// mixedShard is a shard with blocks of every form, and records of one size. It is the last of its stream,
// so that its blocks can depend on those of the others.
type mixedShard struct {
	*node
	data   []string
	puts   []PutResult
	blocks []mixedBlock
}

type mixedBlock struct {
	first, count int // of its records
	at           time.Time
}

const (
	mixedRecordBytes, mixedBlockRecords = 1000, 4
	mixedIndex                          = 3
)

func withMixedShard(t *testing.T, test func(*testing.T, *mixedShard)) {
	for name, cacheBytes := range map[string]int64{"from the cache": 0, "from the store": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &mixedShard{node: startNode(t, storage.NewCrashableMem(), Config{DataGroups: 1, TailCacheBytes: cacheBytes})}
				s.create("s", mixedIndex+1)
				for _, form := range slices.Repeat(blockmix.Forms, 2) {
					s.putBlock(form, blockmix.Data, mixedBlockRecords, mixedIndex)
					if form == blockmix.Fast {
						s.putBlock(form, blockmix.Event, mixedBlockRecords, 0)
					}
					if form.Compression == compression.Fast && len(s.data) < blockmix.VectorBytes*2/mixedRecordBytes {
						s.putBlock(form, blockmix.Data, blockmix.VectorBytes/mixedRecordBytes, mixedIndex)
					}
				}
				counts, err := blockmix.Count(t.Context(), s, "s", mixedIndex)
				if err := errors.Join(err, counts.Want(blockmix.Forms...), blockmix.WantStored(s.store)); err != nil {
					t.Fatal(err)
				}
				test(t, s)
			})
		})
	}
}

// putBlock puts one block into each shard from an index on.
func (s *mixedShard) putBlock(form blockmix.Form, data func(seed string, n int) []byte, count, fromShard int) {
	if err := form.Set(s.t.Context(), s, "s"); err != nil {
		s.t.Fatal(err)
	}
	time.Sleep(time.Second)
	var batch []PutRecord
	for _, shard := range s.shards("s", ShardFilter{})[fromShard:] {
		for range count {
			seed := fmt.Sprint(len(s.data), " ", len(batch))
			batch = append(batch, PutRecord{PartitionKey: "k", ExplicitHashKey: &shard.Range.Start, Data: data(seed, mixedRecordBytes-1)})
		}
	}
	s.blocks = append(s.blocks, mixedBlock{len(s.data), count, time.Now()})
	results, err := s.Put(s.t.Context(), "s", batch)
	if err != nil {
		s.t.Fatal(err)
	}
	for i := len(batch) - count; i < len(batch); i++ {
		s.data, s.puts = append(s.data, string(batch[i].Data)), append(s.puts, results[i])
	}
}

// blockOf returns the block that has a record.
func (s *mixedShard) blockOf(record int) mixedBlock {
	return s.blocks[slices.IndexFunc(s.blocks, func(b mixedBlock) bool { return record < b.first+b.count })]
}

func TestReadLimitsCountExpandedRecords(t *testing.T) {
	testenv.SlowUnderRace(t)
	withMixedShard(t, func(t *testing.T, s *mixedShard) {
		rng := testenv.Rand(t)
		for range 300 {
			b := s.blocks[rng.IntN(len(s.blocks))]
			first, limit, maxBytes := b.first+rng.IntN(b.count), 1+rng.IntN(20), 1+rng.IntN(20*mixedRecordBytes)
			token := s.iterator("s", mixedIndex, From{Kind: AtSequence, Sequence: s.puts[first].Sequence.String()})
			fitting := func(bytes int) int { return min(limit, max(1, bytes/mixedRecordBytes), len(s.data)-first) }
			for end := min(first+30, len(s.data)); first < end; {
				plain, plainErr := s.ReadUpTo(t.Context(), token, limit, maxBytes)
				stored, storedErr := s.ReadCompressed(t.Context(), token, limit, maxBytes)
				if err := errors.Join(plainErr, storedErr); err != nil {
					t.Fatal(err)
				}
				// The skipped records of the first block may count against the limit.
				got, skipped := dataOf(plain.Blocks), (first-s.blockOf(first).first)*mixedRecordBytes
				if len(got) < fitting(maxBytes-skipped) || len(got) > fitting(maxBytes) {
					t.Fatalf("from record %d, up to %d records and %d bytes: got %d records", first, limit, maxBytes, len(got))
				}
				if want := s.data[first:][:len(got)]; !slices.Equal(got, want) || !slices.Equal(expandedData(t, stored.Blocks), want) {
					t.Fatalf("from record %d, up to %d records and %d bytes: got other records", first, limit, maxBytes)
				}
				first += len(got)
				token = stored.NextToken
			}
		}
	})
}

func TestTimestampsAndPeeksFindCompressedRecords(t *testing.T) {
	withMixedShard(t, func(t *testing.T, s *mixedShard) {
		shard := s.shards("s", ShardFilter{})[mixedIndex].ID
		for i, block := range s.blocks {
			first := block.first
			res, err := s.Read(t.Context(), s.iterator("s", mixedIndex, From{Kind: AtTimestamp, TimestampMs: block.at.UnixMilli()}), 1000)
			if got := dataOf(res.Blocks); !slices.Equal(got, s.data[first:]) {
				t.Fatalf("%d records follow the time of block %d: %v", len(got), i, err)
			}
			position := s.puts[first].Sequence.Position
			for _, req := range []PeekRequest{{From: position, Before: stream.MaxPosition}, {Before: position + 1, Last: true}} {
				req.Shard, req.MaxBytes = shard, mixedBlockRecords*mixedRecordBytes
				peeked, err := s.Peek(t.Context(), req)
				if len(peeked.Blocks) != 1 {
					t.Fatalf("%+v returned %d blocks: %v", req, len(peeked.Blocks), err)
				}
				if b, err := stream.ParseBlock(peeked.Blocks[0]); b.Header().First != position {
					t.Fatalf("%+v returned the block %+v: %v", req, b.Header(), err)
				}
			}
		}
	})
}

func TestSubscriptionsGetVectorBlocksOnlyOnRequest(t *testing.T) {
	withMixedShard(t, func(t *testing.T, s *mixedShard) {
		for _, accept := range []struct{ compressed, vector bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
			ctx := t.Context()
			if accept.vector {
				ctx = compression.AcceptVector(ctx)
			}
			sub, err := s.SubscribeOn(ctx, "s", stream.ShardName(mixedIndex), From{Kind: TrimHorizon}, Terms{AcceptCompressed: accept.compressed})
			if err != nil {
				t.Fatal(err)
			}
			var blocks []ReadBlock
			for len(blocks) < len(s.blocks) {
				event, err := sub.Next(t.Context(), 10*mixedRecordBytes)
				if err != nil {
					t.Fatal(err)
				}
				blocks = append(blocks, event.Blocks...)
			}
			sub.Close()
			vector, want := len(slices.DeleteFunc(slices.Clone(blocks), func(b ReadBlock) bool { return !usesVector(b) })), 0
			if accept.compressed && accept.vector {
				want = 2 // one of them was encrypted
			}
			if vector != want || !slices.Equal(expandedData(t, blocks), s.data) {
				t.Errorf("accepting %+v: got other records, or %d vector blocks in place of %d", accept, vector, want)
			}
		}
	})
}

func TestQuotasCountUncompressedBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, storage.NewCrashableMem(), Config{DataGroups: 1, Quotas: true})
		n.create("s", 1)
		stored := 0
		for range 40 {
			results, err := n.Put(t.Context(), "s", []PutRecord{{PartitionKey: "k", Data: make([]byte, 512<<10-1)}})
			if err == nil && results[0].Err == nil {
				stored++
			}
			time.Sleep(200 * time.Millisecond)
		}
		if stored < 15 || stored > 20 {
			t.Fatalf("at 1 MiB/s, the shard took %d records of 512 KiB in 8 s", stored)
		}
		token := n.iterator("s", 0, From{Kind: TrimHorizon})
		res, err := n.ReadCompressed(compression.AcceptVector(t.Context()), token, 100, stream.MaxReadBytes)
		if len(res.Blocks) != stored || !res.Blocks[0].Block.Compressed() {
			t.Fatalf("got %d blocks, want %d compressed ones: %v", len(res.Blocks), stored, err)
		}
		time.Sleep(2 * time.Second)
		if _, err := n.ReadCompressed(t.Context(), token, 1, 1); stream.CodeOf(err) != stream.CodeThroughputExceeded {
			t.Errorf("at 2 MiB/s, a read 2 s after one of %d MiB returned %v", stored/2, err)
		}
	})
}

// The blocks of a read share one buffer. What it loads beyond them is wasted, and no budget counts it.
func TestReplayLoadsLittleMoreThanItReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const recordBytes, storedBytes, wanted = 256 << 10, 16 << 10, 4
		n := startNode(t, storage.NewCrashableMem(), Config{DataGroups: 1, TailCacheBytes: 1})
		n.create("s", 1)
		for i := range 64 {
			n.put("s", "k", strings.Repeat(testenv.NoiseText(fmt.Sprint(i), storedBytes), recordBytes/storedBytes)[1:])
		}
		token := n.iterator("s", 0, From{Kind: TrimHorizon})
		n.readShard(token) // allocates the node's caches
		synctest.Wait()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		res, err := n.ReadCompressed(compression.AcceptVector(t.Context()), token, 1000, wanted*recordBytes)
		runtime.ReadMemStats(&after)
		if len(res.Blocks) != wanted {
			t.Fatalf("got %d blocks: %v", len(res.Blocks), err)
		}
		if took, size := int(after.TotalAlloc-before.TotalAlloc), wanted*len(res.Blocks[0].Block.Encoded()); took > 4*size {
			t.Errorf("the read allocated %d bytes for blocks of %d bytes", took, size)
		}
	})
}
