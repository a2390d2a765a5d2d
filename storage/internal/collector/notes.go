package collector

import (
	"encoding/binary"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/storage/internal/opaque"
	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// notes is what writers tell the collector.
//
// Deletion rows carry an epoch. A pass ends the current epoch and handles only
// earlier ones, so it never removes a row that a writer is about to set again.
type notes struct {
	file  atomic.Uint32                // no later journal file holds a value
	usage map[key.SegmentPrefix]*usage // of file; guarded by the store's commit lock

	mu           sync.Mutex
	epoch        uint64
	last         deletion        // the most recent row, which need not be repeated
	deleted      bool            // since the last pass
	held         map[uint64]bool // epochs of unfinished Changes
	released     []uint32        // files of Changes that ended since the last pass
	nextIngested uint32
}

// usage is what a segment has in the current journal file.
type usage struct {
	bytes   int64
	end     uint32 // of its last value in the file
	countAt int    // offset of the count in the batch of that value
}

// NoteValue adds to batch the rows that account for a new value. Calls must be
// serialized in journal order, and batch must be committed unless the store fails.
func (c *Collector) NoteValue(batch opaque.Batch, k []byte, ref values.Ref) {
	b, n, segment := opaque.UnwrapBatch(batch), &c.notes, key.SegmentPrefixOf(k)
	if n.file.Load() != ref.File {
		n.file.Store(ref.File)
		clear(n.usage)
	}
	u := n.usage[segment]
	if u == nil {
		u = &usage{}
		n.usage[segment] = u
		_ = b.Set(linkKey(segment, ref.File), nil, nil) // fails only for indexed batches
	}
	// The count must be exact, or the deletion of a small value would go unnoticed.
	u.bytes += int64(ref.Length)
	if ref.Offset == u.end { // only the values of one batch are adjacent
		binary.LittleEndian.PutUint32(b.Repr()[u.countAt:], uint32(u.bytes))
	} else {
		row := countRow(ref.File, segment, u.bytes)
		_ = b.Set(row.Key, row.Value, nil)
		u.countAt = b.Len() - len(row.Value)
	}
	u.end = ref.Offset + ref.Length
}

// NoteDeleted adds to batch a row that records its deletion of [lo, hi), or of the
// key lo if hi is nil. The rules of NoteValue apply.
func (c *Collector) NoteDeleted(batch opaque.Batch, lo, hi []byte) {
	n := &c.notes
	n.mu.Lock()
	defer n.mu.Unlock()
	if d := deletionOf(n.epoch, lo, hi); d != n.last {
		n.last, n.deleted = d, true
		_ = opaque.UnwrapBatch(batch).Set(d.Key(), nil, nil)
		c.Wake()
	}
}

// deletionOf widens [lo, hi), or the key lo if hi is nil, to whole segments.
func deletionOf(epoch uint64, lo, hi []byte) deletion {
	d := deletion{Epoch: epoch, First: key.SegmentPrefixOf(lo), Limit: key.SegmentPrefixOf(hi)}
	switch {
	case d.Limit.Compare(d.First) <= 0:
		d.Limit = following(d.First)
	case len(hi) > len(d.Limit):
		d.Limit = following(d.Limit)
	}
	return d
}

func following(p key.SegmentPrefix) key.SegmentPrefix {
	if _, hi := p.Bounds(); hi != nil {
		return key.SegmentPrefixOf(hi)
	}
	return p
}

// endedEpoch is what a pass takes over from the writers.
type endedEpoch struct {
	last     uint64
	held     map[uint64]bool
	deleted  bool
	released []uint32
}

func (n *notes) endEpoch() endedEpoch {
	n.mu.Lock()
	defer n.mu.Unlock()
	e := endedEpoch{last: n.epoch, held: maps.Clone(n.held), deleted: n.deleted, released: n.released}
	n.epoch, n.deleted, n.released = n.epoch+1, false, nil
	return e
}
