package runindex

import (
	"math"

	"github.com/runnel-io/runnel/broker/internal/staterows"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// Run is a sequence of consecutive blocks of one shard within one segment. It is the value of a
// shard-segment row, whose key holds the shard and the first position.
type Run struct {
	First          stream.Position
	Segment        SegmentID
	FirstArrivalMs int64
	Before         uint64   // records that the shard had when the run began
	Packs          []InPack // its blocks, if they are in packs; the row lists them once the run is closed
}

// InPack locates one block of a run. All fields are set in an indexed class. In the older classes
// Offset and Size are 0, and a closed run has only At.
type InPack struct {
	At           stream.Position // the position in its pack's key
	End          uint32          // the position after the block's last, relative to At
	Records      uint32          // in the run, up to and including this block
	Offset, Size uint32          // of the encoded block within the pack
}

// BlockFirst returns the first position of block i. packs must be the whole list of a run that is
// open or indexed.
func BlockFirst(packs []InPack, i int) stream.Position {
	count := packs[i].Records
	if i > 0 {
		count -= packs[i-1].Records
	}
	return packs[i].At + stream.Position(packs[i].End-count)
}

// Encode returns the value of the row.
func (x Run) Encode() []byte {
	dst := append(make([]byte, 0, 32+12*len(x.Packs)), staterows.Version, x.Segment.Class)
	dst = varint.Append(dst, x.Segment.Segment, uint64(x.FirstArrivalMs), x.Before)
	switch {
	case x.Packs == nil:
	case IsIndexed(x.Segment.Class):
		dst = x.putBlocks(dst)
	default:
		dst = x.putPacks(dst)
	}
	return dst
}

// putBlocks appends the list of a run in an indexed class.
func (x Run) putBlocks(dst []byte) []byte {
	dst = varint.Append(dst, uint64(len(x.Packs)))
	next := x.First
	for i, b := range x.Packs {
		first, end := BlockFirst(x.Packs, i), b.At+stream.Position(b.End)
		dst = varint.Append(dst, uint64(first-next), uint64(first-b.At), uint64(end-first))
		dst = varint.Append(dst, uint64(b.Offset), uint64(b.Size))
		next = end
	}
	return dst
}

// putPacks appends the list of a run in packs of a format version before 5.
func (x Run) putPacks(dst []byte) []byte {
	dst = varint.Append(dst, uint64(x.First-x.Packs[0].At), uint64(len(x.Packs)-1))
	for i := 1; i < len(x.Packs); i++ {
		dst = varint.Append(dst, uint64(x.Packs[i].At-x.Packs[i-1].At))
	}
	return dst
}

func readPacks(r *staterows.Reader, first stream.Position) []InPack {
	before := r.Position()
	list := make([]InPack, 1+r.Count(1))
	list[0].At = first - before
	r.Require(before < first)
	for i := 1; i < len(list); i++ {
		list[i].At = list[i-1].At + r.Position()
		r.Require(list[i].At > list[i-1].At)
	}
	return list
}

// DecodeRunHead decodes a run without its list, which it returns still encoded.
func DecodeRunHead(first stream.Position, b []byte) (x Run, list []byte, err error) {
	r := staterows.NewReader(b)
	if err := r.Version("shard-segment row"); err != nil {
		return Run{}, nil, err
	}
	x = Run{First: first, Segment: SegmentID{Class: r.Byte(), Segment: r.Uint64()}, FirstArrivalMs: r.Int64(), Before: r.Uint64()}
	if r.Failed() || !IsPacked(x.Segment.Class) {
		return x, nil, r.End("shard-segment row")
	}
	return x, b[len(b)-r.Len():], nil
}

// DecodeRun reverses Encode.
func DecodeRun(first stream.Position, b []byte) (Run, error) {
	x, list, err := DecodeRunHead(first, b)
	if len(list) == 0 {
		return x, err
	}
	if IsIndexed(x.Segment.Class) {
		var blocks Blocks
		blocks.Reset(first, list)
		x.Packs, _, err = blocks.Next(make([]InPack, 0, blocks.left), 0, math.MaxInt)
		return x, err
	}
	r := staterows.NewReader(list)
	x.Packs = readPacks(r, first)
	return x, r.End("shard-segment row")
}
