package storage

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/storage/key"
)

// Metrics is what the store has done since it was opened, and its size.
type Metrics struct {
	WALBytes        uint64 // written to the log
	FlushedBytes    uint64 // written by flushes
	CompactedBytes  uint64 // written by compactions
	CompactionDebt  uint64 // estimated bytes that compactions have still to write
	TableBytes      uint64 // live tables
	MemtableBytes   uint64
	CacheHits       int64
	CacheMisses     int64
	Compactions     int64
	L0Tables        int64
	ReadAmp         int
	FreeBytesSpared int64 // above the reserve at the last look

	// The following describe the closed journal files, including spares, and the value files.
	ValueFiles     uint64
	ValueBytes     uint64
	DeadBytes      uint64 // estimated part of ValueBytes that no row refers to
	RewrittenBytes uint64 // copied to reclaim space
	ReclaimedBytes uint64 // returned to the file system, or kept as a spare
}

// Metrics is cheap enough for a scrape, not for a request.
func (s *Store) Metrics() Metrics {
	m := dbOf(s).Metrics()
	total, files := m.Total(), s.collector.Stats()
	spares, spareBytes := s.spareFiles()
	out := Metrics{
		WALBytes:        m.WAL.BytesWritten + s.journalBytes(),
		CompactionDebt:  m.Compact.EstimatedDebt,
		MemtableBytes:   m.MemTable.Size,
		CacheHits:       m.BlockCache.Hits,
		CacheMisses:     m.BlockCache.Misses,
		Compactions:     m.Compact.Count,
		L0Tables:        m.Levels[0].TablesCount,
		ReadAmp:         m.ReadAmp(),
		TableBytes:      uint64(total.TablesSize), //nolint:gosec // a size
		FreeBytesSpared: s.reserve.free.Load(),
		ValueFiles:      files.Files + spares,
		ValueBytes:      files.Bytes + spareBytes,
		DeadBytes:       files.DeadBytes + spareBytes,
		RewrittenBytes:  files.RewrittenBytes,
		ReclaimedBytes:  files.ReclaimedBytes,
	}
	for i := range m.Levels {
		out.FlushedBytes += m.Levels[i].TableBytesFlushed
		out.CompactedBytes += m.Levels[i].TableBytesCompacted
	}
	return out
}

// Flush writes what is in memory to tables and returns when that is on disk.
func (s *Store) Flush() error { return dbOf(s).Flush() }

// DiskBytes estimates what the rows of [lower, upper) take on disk. It visits each
// row if the range includes blocks, but reads no value file.
func (s *Store) DiskBytes(lower, upper []byte) (uint64, error) {
	total, err := dbOf(s).EstimateDiskUsage(lower, upper)
	if err != nil || !s.journaled() || !key.OverlapsBlocks(lower, upper) {
		return total, err
	}
	it, err := s.NewIter(lower, upper)
	if err != nil {
		return 0, err
	}
	for ok := it.First(); ok; ok = it.Next() {
		if e, ok := it.Extent(); ok {
			total += uint64(e.ref.Length)
		}
	}
	return total, errors.Join(it.Error(), it.Close())
}

// EstimateBytes is DiskBytes for large spans. It visits only the rows of the newest segments, and
// lags behind deletions by a few seconds. Spans of blocks must consist of whole segments, and the store
// must not be read-only.
func (s *Store) EstimateBytes(ctx context.Context, spans ...Span) (total int64, err error) {
	if s.cfg.ReadOnly {
		return 0, ErrReadOnly // its collector has not started
	}
	for _, span := range spans {
		inTables, err := dbOf(s).EstimateDiskUsage(span.Lo, span.Hi)
		if err != nil {
			return 0, named(err)
		}
		total += int64(inTables) //nolint:gosec // a size
		if !s.journaled() || !key.OverlapsBlocks(span.Lo, span.Hi) {
			continue
		}
		inFiles, err := s.collector.BytesIn(ctx, span.Lo, span.Hi)
		if err != nil {
			return 0, named(err)
		}
		total += inFiles
	}
	return total, nil
}
