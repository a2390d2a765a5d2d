package backup

import (
	"context"
	"slices"
)

// A segment can stay open across many backups. Each of them keeps the earlier pieces and adds an
// increment: the rows after the last position that the earlier backup saw.

// maxIncrements bounds the files of a segment, and the passes that a restore makes.
const maxIncrements = 16

// segmentKey identifies a segment within a cluster.
type segmentKey struct {
	group   uint32
	class   uint8
	segment uint64
}

func keyOf(group uint32, s Segment) segmentKey {
	return segmentKey{group, s.Class, s.Segment}
}

// Increments splits the pieces into the parts that successive backups have added, oldest first.
// Keys ascend within each part, and no key is in two parts.
func (s Segment) Increments() (parts [][]Piece) {
	start := 0
	for i, p := range s.Pieces {
		if i+1 == len(s.Pieces) || s.Pieces[i+1].After != p.After {
			parts, start = append(parts, s.Pieces[start:i+1]), i+1
		}
	}
	return parts
}

// segment returns the pieces of a segment, and reads only what no earlier backup has.
func (t *taking) segment(ctx context.Context, p Pin, s Segment) ([]Piece, error) {
	var kept []Piece
	old, known := t.known[keyOf(p.Group, s)]
	unchanged := known && old.Last == s.Last && old.Blocks == s.Blocks && old.Size == s.Size
	switch {
	case unchanged && (s.incremental || old.Closed && s.Closed):
		return old.Pieces, nil
	case known && s.incremental && old.Last < s.Last && len(old.Pieces) > 0:
		kept, s.after = reusable(old)
	}
	added, err := t.rows(ctx, p, s)
	return slices.Concat(kept, added), err
}

// reusable returns the pieces of an earlier copy to keep, and the last position that they cover.
// At the limit, it drops the newest increments for as long as each is no larger than the later
// ones together. They are then read again as one, so large increments are rarely rewritten.
func reusable(old Segment) (kept []Piece, last uint64) {
	parts := old.Increments()
	if len(parts) < maxIncrements {
		return old.Pieces, old.Last
	}
	n := len(parts) - 1
	for dropped := sizeOf(parts[n]); n > 0 && sizeOf(parts[n-1]) <= dropped; n-- {
		dropped += sizeOf(parts[n-1])
	}
	return slices.Concat(parts[:n]...), parts[n][0].After
}

func sizeOf(pieces []Piece) (n int64) {
	for _, p := range pieces {
		n += p.Bytes
	}
	return n
}
