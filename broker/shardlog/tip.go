package shardlog

import (
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// Tip is the state from which the proposer places the next entry.
type Tip struct {
	Next         stream.Position
	TimeMs       int64
	SegmentBytes uint64
	Rules        uint64 // changes whenever a result of Accepts may be outdated

	// Current covers only the classes of format versions before 5. Segment covers all.
	Current [firstIndexed]SegmentInfo
	indexed [classes - firstIndexed]SegmentInfo
}

// Tip returns the tip of the published state.
func (m *Machine) Tip() Tip {
	m.mu.RLock()
	defer m.mu.RUnlock()
	t := Tip{Next: m.public.next, TimeMs: m.public.timeMs, SegmentBytes: m.public.segmentBytes, Rules: m.rules}
	for class := range uint8(classes) {
		id, seg := SegmentID{Class: class, Segment: m.public.current[class]}, t.Segment(class)
		*seg = m.dir[id]
		seg.SegmentID = id
	}
	return t
}

// Segment returns the current segment of a class. If it has no blocks, it does not exist, and the
// next block must begin the segment with the following number.
func (t *Tip) Segment(class uint8) *SegmentInfo {
	if isIndexed(class) {
		return &t.indexed[class-firstIndexed]
	}
	return &t.Current[class]
}

// Full reports whether the current segment of a class should take no more entries.
func (t *Tip) Full(class uint8) bool {
	seg := t.Segment(class)
	return seg.Bytes >= fullBytes(class, t.SegmentBytes) || isPacked(class) && seg.Blocks >= maxPackedBlocks
}

// Indexed reports whether the group has ever had a segment of an indexed class, which proves that
// the cluster uses format version 5 or later.
func (t *Tip) Indexed() bool {
	return slices.ContainsFunc(t.indexed[:], func(s SegmentInfo) bool { return s.Segment > 0 })
}
