// Package spans describes which data groups hold the records of a shard that has moved.
//
// A move hands the shard's head, which takes new records, to another group, and copies no records. A
// shard's positions rise across its moves, so a position is enough to find the group.
package spans

import (
	"slices"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// Max is the number of pieces, including the head, at which a shard cannot move until one has expired.
const Max = 8

// Move asks for a shard, named by its index, to move to a group.
type Move struct {
	Shard uint32 `json:"Shard"`
	To    uint32 `json:"To"`
}

// Span is the records that a shard received during one stay in a group. It has the positions after the
// previous span's Last, up to its own.
type Span struct {
	Group  uint32          `json:"Group"`
	Last   stream.Position `json:"Last"`   // of its last record
	LastMs int64           `json:"LastMs"` // when that record arrived
}

// History is immutable. A nil History belongs to a shard that has never moved, and all methods but
// Append accept it.
type History struct {
	// Moves rises with each move, and so tells which of two histories is the newer one.
	Moves uint32 `json:"Moves"`
	// Head is the group that has the positions after Last.
	Head uint32 `json:"Head"`
	// Spans lists the oldest first. A stay without records makes none.
	Spans []Span `json:"Spans"`
	// DroppedLast and DroppedMs are the Last and LastMs of the newest span that has expired, or 0.
	DroppedLast stream.Position `json:"DroppedLast"`
	DroppedMs   int64           `json:"DroppedMs,omitempty"`
	// Former lists, in ascending order, the groups that the shard has ever left. Each keeps a row for it.
	Former []uint32 `json:"Former"`
}

// Count returns Moves.
func (h *History) Count() uint32 {
	if h == nil {
		return 0
	}
	return h.Moves
}

// Earlier returns Spans. The caller must not modify it.
func (h *History) Earlier() []Span {
	if h == nil {
		return nil
	}
	return h.Spans
}

// Dropped returns DroppedLast.
func (h *History) Dropped() stream.Position {
	if h == nil {
		return 0
	}
	return h.DroppedLast
}

// Last returns the position of the last record before the latest move, or 0.
func (h *History) Last() stream.Position {
	if n := len(h.Earlier()); n > 0 {
		return h.Spans[n-1].Last
	}
	return h.Dropped()
}

// LastMs returns when the record at Last arrived, or 0 if no span is left.
func (h *History) LastMs() int64 {
	if n := len(h.Earlier()); n > 0 {
		return h.Spans[n-1].LastMs
	}
	return 0
}

// At returns the span in which a read from a position begins. It returns false for the head.
func (h *History) At(p stream.Position) (Span, bool) {
	for _, s := range h.Earlier() {
		if p <= s.Last {
			return s, true
		}
	}
	return Span{}, false
}

// After returns the history after a move from left.Group. left.Last is the shard's last position in
// that group, which can be from an earlier stay, or 0.
func (h *History) After(left Span, to uint32) *History {
	var next History
	if h != nil {
		next = *h
	}
	next.Moves++
	next.Head = to
	if left.Last > h.Last() {
		next.Spans = append(slices.Clip(next.Spans), left)
	}
	if i, listed := slices.BinarySearch(next.Former, left.Group); !listed {
		next.Former = slices.Insert(slices.Clip(next.Former), i, left.Group)
	}
	return &next
}

// Without returns the history without the spans that end at or before a position.
func (h *History) Without(last stream.Position) *History {
	for len(h.Earlier()) > 0 && h.Spans[0].Last <= last {
		next := *h
		next.DroppedLast, next.DroppedMs, next.Spans = h.Spans[0].Last, h.Spans[0].LastMs, append([]Span(nil), h.Spans[1:]...)
		h = &next
	}
	return h
}

// Append appends the encoding that docs/internals/formats/shardlog.md describes.
func (h *History) Append(dst []byte) []byte {
	dst = varint.Append(dst, uint64(h.Moves), uint64(h.Head), uint64(h.DroppedLast), uint64(h.DroppedMs), uint64(len(h.Spans)))
	for _, s := range h.Spans {
		dst = varint.Append(dst, uint64(s.Group), uint64(s.Last), uint64(s.LastMs))
	}
	dst = varint.Append(dst, uint64(len(h.Former)))
	for _, group := range h.Former {
		dst = varint.Append(dst, uint64(group))
	}
	return dst
}

// Read reverses Append. It makes r fail unless the spans are in order.
func Read(r *varint.Reader) *History {
	h := &History{Moves: r.Uint32(), Head: r.Uint32(), DroppedLast: stream.Position(r.Uint64()), DroppedMs: r.Int64()}
	for range r.Count(3) {
		s := Span{Group: r.Uint32(), Last: stream.Position(r.Uint64()), LastMs: r.Int64()}
		r.Require(s.Last > h.Last())
		h.Spans = append(h.Spans, s)
	}
	for range r.Count(1) {
		h.Former = append(h.Former, r.Uint32())
	}
	r.Require(h.Moves > 0 && h.Last() < stream.MaxPosition && slices.IsSorted(h.Former))
	return h
}
