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

// mixedShard is a shard with blocks of every form, and records of one size.
type mixedShard struct {
	*node
	data  []string
	puts  []PutResult
	times []time.Time // of each block
}

const mixedRecordBytes, mixedBlockRecords = 1000, 4

func withMixedShard(t *testing.T, test func(*testing.T, *mixedShard)) {
	for name, cacheBytes := range map[string]int64{"from the cache": 0, "from the store": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &mixedShard{node: startNode(t, storage.NewCrashableMem(), Config{DataGroups: 1, TailCacheBytes: cacheBytes})}
				s.create("s", 1)
				for _, form := range slices.Repeat(blockmix.Forms, 2) {
					s.putBlock(form)
				}
				counts, err := blockmix.Count(t.Context(), s, "s", 0)
				if err := errors.Join(err, counts.Want(blockmix.Forms...)); err != nil {
					t.Fatal(err)
				}
				test(t, s)
			})
		})
	}
}

func (s *mixedShard) putBlock(form blockmix.Form) {
	if err := form.Set(s.t.Context(), s, "s"); err != nil {
		s.t.Fatal(err)
	}
	time.Sleep(time.Second)
	var batch []string
	for range mixedBlockRecords {
		data := string(blockmix.Data(fmt.Sprint(len(s.data)), mixedRecordBytes-1))
		batch, s.data = append(batch, "k", data), append(s.data, data)
	}
	s.times = append(s.times, time.Now())
	s.puts = append(s.puts, s.put("s", batch...)...)
}

func TestReadLimitsCountExpandedRecords(t *testing.T) {
	testenv.SlowUnderRace(t)
	withMixedShard(t, func(t *testing.T, s *mixedShard) {
		rng := testenv.Rand(t)
		for range 300 {
			first, limit, maxBytes := rng.IntN(len(s.data)), 1+rng.IntN(20), 1+rng.IntN(20*mixedRecordBytes)
			token := s.iterator("s", 0, From{Kind: AtSequence, Sequence: s.puts[first].Sequence.String()})
			fitting := func(bytes int) int { return min(limit, max(1, bytes/mixedRecordBytes), len(s.data)-first) }
			for first < len(s.data) {
				plain, plainErr := s.ReadUpTo(t.Context(), token, limit, maxBytes)
				stored, storedErr := s.ReadCompressed(t.Context(), token, limit, maxBytes)
				if err := errors.Join(plainErr, storedErr); err != nil {
					t.Fatal(err)
				}
				// The skipped records of the first block may count against the limit.
				got, skipped := dataOf(plain.Blocks), first%mixedBlockRecords*mixedRecordBytes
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
		shard := s.shards("s", ShardFilter{})[0].ID
		for i, at := range s.times {
			first := i * mixedBlockRecords
			res, err := s.Read(t.Context(), s.iterator("s", 0, From{Kind: AtTimestamp, TimestampMs: at.UnixMilli()}), 1000)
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
		res, err := n.ReadCompressed(t.Context(), token, 100, stream.MaxReadBytes)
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
		res, err := n.ReadCompressed(t.Context(), token, 1000, wanted*recordBytes)
		runtime.ReadMemStats(&after)
		if len(res.Blocks) != wanted {
			t.Fatalf("got %d blocks: %v", len(res.Blocks), err)
		}
		if took, size := int(after.TotalAlloc-before.TotalAlloc), wanted*len(res.Blocks[0].Block.Encoded()); took > 4*size {
			t.Errorf("the read allocated %d bytes for blocks of %d bytes", took, size)
		}
	})
}
