package shardlog

import (
	"sync/atomic"

	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/stream"
)

// A reader is near the tail if it is less than recentMs (up to twice that) behind the group's newest
// record, or has at most fewBlocks left to read.
const (
	recentMs  = 5000
	fewBlocks = 8
)

// recency tracks where the group's recent records begin. It affects only the scheduling of reads.
type recency struct {
	from atomic.Uint64 // a position

	// Only the goroutine that applies entries uses these.
	mark   uint64 // the next value of from
	markMs int64
}

// advance notes that the records from a position on arrived at nowMs or later.
func (r *recency) advance(next uint64, nowMs int64) {
	switch age := nowMs - r.markMs; {
	case age < recentMs:
		return
	case age < 2*recentMs:
		r.from.Store(r.mark)
	default:
		r.from.Store(next)
	}
	r.mark, r.markMs = next, nowMs
}

// noteWrites tells the read path about a batch that is about to become visible.
func (m *Machine) noteWrites(entries []tailcache.Entry) {
	m.recent.advance(m.visible.Load(), m.state.timeMs)
	bytes := 0
	for _, e := range entries {
		for i := range e.Packs {
			bytes += e.Packs[i].Size()
		}
		for i := range e.Items {
			bytes += len(e.Items[i].Block.Encoded())
		}
	}
	if bytes > 0 {
		m.reads.Wrote(bytes)
	}
}

// NearTail reports whether a reader of the shard at a position keeps up with the writes. Such a reader
// should not queue behind those that replay history.
func (m *Machine) NearTail(id stream.ShardID, from stream.Position) bool {
	s, open, err := m.readable(id)
	return err == nil && (from > s.LastPosition || m.nearTail(open, from))
}

func (m *Machine) nearTail(open openRun, from stream.Position) bool {
	if open.first > 0 && from > open.after {
		left := open.packs[firstFrom(open.packs, from):]
		if len(left) <= fewBlocks {
			return true
		}
		from = left[0].At // a quiet shard's next record may be far behind its previous one
	}
	return uint64(from) >= m.recent.from.Load()
}

// InTailCache reports whether the shard's records from a position on are all in the tail cache, and
// probably have at most maxBytes.
func (m *Machine) InTailCache(id stream.ShardID, from stream.Position, maxBytes int) bool {
	s, open, err := m.readable(id)
	if err != nil || from > s.LastPosition {
		return err == nil
	}
	first := firstFrom(open.packs, from)
	if open.first == 0 || from <= open.after || first == len(open.packs) {
		return false
	}
	stored, records := 0, open.packs[len(open.packs)-1].Records
	if first > 0 {
		records -= open.packs[first-1].Records
	}
	for _, block := range open.packs[first:] {
		stored += int(block.Size)
	}
	if max(stored, int(s.Bytes/s.Records)*int(records)) > maxBytes {
		return false
	}
	_, cached := m.cache.Pack(m.group, open.packs[first].At)
	return cached
}
