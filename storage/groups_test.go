package storage

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/runnel-io/runnel/storage/key"
)

// BenchmarkThreeGroups stores blocks of three groups in turns, whose segments end at
// different times, and tells how often what was put is written by compactions.
func BenchmarkThreeGroups(b *testing.B) {
	const (
		groups, shards = 3, 3
		blockBytes     = 85 << 10
		segmentBytes   = 4 << 20
	)
	s, err := Open(Config{Dir: b.TempDir()})
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	var filled, segment [groups]int
	for g := range groups {
		filled[g] = g * segmentBytes / groups
	}
	block := make([]byte, blockBytes)
	b.SetBytes(shards * blockBytes)
	for n := 0; b.Loop(); n++ {
		g := n % groups
		if filled[g] >= segmentBytes {
			if err := s.MakeRoom(int64(filled[g])); err != nil {
				b.Fatal(err)
			}
			segment[g], filled[g] = segment[g]+1, 0
		}
		batch := s.NewBatch()
		for shard := range shards {
			k := key.BlockKey{Group: uint32(g), Segment: uint64(segment[g])}
			k.Shard.Index = uint32(shard)
			batch.Set(binary.BigEndian.AppendUint64(k.Append(nil), uint64(n)), block)
			filled[g] += blockBytes
		}
		if err := batch.Commit(false); err != nil {
			b.Fatal(err)
		}
		batch.Close()
	}
	b.ReportMetric(float64(s.Metrics().CompactedBytes)/float64(b.N*shards*blockBytes), "compacted/put")
}

// TestLogsAreNotWrittenAgainAndAgain: each flush adds to the ends of three logs. A table with all three
// would have the logs between them merged with it, however long they are: here ten times what was put.
func TestLogsAreNotWrittenAgainAndAgain(t *testing.T) {
	s := open(t, Config{Dir: "data", FS: NewCrashableMem()})
	header, put := make([]byte, 1<<10), 0
	for index := uint64(1); index <= 2000; index++ {
		for g := range uint32(3) {
			set(t, s, false, string(key.Log(g+1, index)), string(header))
			put += len(header)
		}
		if index%50 == 0 {
			set(t, s, false, string(key.GroupState(1, "applied")), "x") // as there is always something to merge
			if err := s.Flush(); err != nil {
				t.Fatal(err)
			}
			for s.db.Metrics().Compact.NumInProgress > 0 {
				time.Sleep(time.Millisecond)
			}
		}
	}
	if compacted := s.Metrics().CompactedBytes; compacted > uint64(2*put) {
		t.Errorf("compactions wrote %d bytes for %d that were put", compacted, put)
	}
	mustClose(t, s)
}
