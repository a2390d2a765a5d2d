// Package runindex encodes the rows that lead from a shard to its blocks: a group's segments, and the
// shard's runs in them. It is part of shardlog's state machine; see docs/internals/formats/shardlog.md.
package runindex

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/staterows"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/storage/key"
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

// EncodeSegment returns the value of a segment's row.
func EncodeSegment(s SegmentInfo) []byte {
	dst := append(make([]byte, 0, 48), staterows.Version)
	dst = varint.Append(dst, uint64(s.FirstPosition))
	dst = varint.Append(dst, uint64(s.LastPosition))
	dst = varint.Append(dst, uint64(s.FirstArrivalMs))
	dst = varint.Append(dst, uint64(s.LastArrivalMs))
	dst = varint.Append(dst, s.Bytes)
	return varint.Append(dst, s.Blocks)
}

// DecodeSegment reverses EncodeSegment.
func DecodeSegment(id SegmentID, b []byte) (SegmentInfo, error) {
	r := staterows.NewReader(b)
	if err := r.Version("segment row"); err != nil {
		return SegmentInfo{}, err
	}
	s := SegmentInfo{
		SegmentID: id, FirstPosition: r.Position(), LastPosition: r.Position(),
		FirstArrivalMs: r.Int64(), LastArrivalMs: r.Int64(), Bytes: r.Uint64(), Blocks: r.Uint64(),
	}
	return s, r.End("segment row")
}

// CountBlock adds a block to the totals of a segment.
func CountBlock(s *SegmentInfo, h *stream.BlockHeader, encodedBytes int) {
	if s.Blocks == 0 {
		s.FirstPosition, s.FirstArrivalMs = h.First, h.ArrivedMs
	}
	s.LastPosition, s.LastArrivalMs = h.First+stream.Position(h.Count)-1, h.ArrivedMs
	s.Bytes += uint64(encodedBytes)
	s.Blocks++
}

// The class of a segment combines a retention class with a layout. It is part of every block key,
// so an entry's rows determine how it is applied, whichever format version a replica has heard of.
//
//	0-3    one row per block                              before format version 5
//	4-6    packs of up to 16 KiB, which are read whole    before format version 5
//	7-10   one pack per entry and stream; runs locate each block within its pack
const (
	FirstPacked  = 4
	FirstIndexed = key.FirstIndexedClass
)

// IsPacked reports whether a class stores its blocks in packs.
func IsPacked(class uint8) bool { return class >= FirstPacked }

// IsIndexed reports whether the runs of a class locate each block within its pack.
func IsIndexed(class uint8) bool { return class >= FirstIndexed }
