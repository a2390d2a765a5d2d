package shardlog

import (
	"fmt"

	"github.com/runnel-io/runnel/stream"
)

// SegmentID names a segment within a group.
type SegmentID struct {
	Class   uint8  `json:"Class"`
	Segment uint64 `json:"Segment"` // from 1, per class
}

func (s SegmentID) String() string { return fmt.Sprintf("segment %d of class %d", s.Segment, s.Class) }

// SegmentInfo is a segment's row in the directory.
type SegmentInfo struct {
	SegmentID
	FirstPosition  stream.Position `json:"FirstPosition"`
	LastPosition   stream.Position `json:"LastPosition"`
	FirstArrivalMs int64           `json:"FirstArrivalMs"`
	LastArrivalMs  int64           `json:"LastArrivalMs"`
	Bytes          uint64          `json:"Bytes"` // encoded blocks
	Blocks         uint64          `json:"Blocks"`
}

func (s SegmentInfo) encode() []byte {
	dst := append(make([]byte, 0, 48), rowVersion)
	dst = putUint(dst, uint64(s.FirstPosition))
	dst = putUint(dst, uint64(s.LastPosition))
	dst = putUint(dst, s.FirstArrivalMs)
	dst = putUint(dst, s.LastArrivalMs)
	dst = putUint(dst, s.Bytes)
	return putUint(dst, s.Blocks)
}

func decodeSegment(id SegmentID, b []byte) (SegmentInfo, error) {
	r := newReader(b)
	if err := r.version("segment row"); err != nil {
		return SegmentInfo{}, err
	}
	s := SegmentInfo{
		SegmentID: id, FirstPosition: r.position(), LastPosition: r.position(),
		FirstArrivalMs: r.Int64(), LastArrivalMs: r.Int64(), Bytes: r.Uint64(), Blocks: r.Uint64(),
	}
	return s, r.end("segment row")
}
