package shardlog

import (
	"math"

	"github.com/runnel-io/runnel/broker/internal/holders"
	"github.com/runnel-io/runnel/stream"
)

// run is a sequence of consecutive blocks of one shard within one segment. It is the value of a
// shard-segment row, whose key holds the shard and the first position.
type run struct {
	first          stream.Position
	segment        SegmentID
	firstArrivalMs int64
	before         uint64   // records that the shard had when the run began
	packs          []inPack // its blocks, if they are in packs; the row lists them once the run is closed
}

// inPack locates one block of a run. All fields are set in an indexed class. In the older classes
// offset and size are 0, and a closed run has only at.
type inPack struct {
	at           stream.Position // the position in its pack's key
	end          uint32          // the position after the block's last, relative to at
	records      uint32          // in the run, up to and including this block
	offset, size uint32          // of the encoded block within the pack
}

// blockFirst returns the first position of block i. packs must be the whole list of a run that is
// open or indexed.
func blockFirst(packs []inPack, i int) stream.Position {
	count := packs[i].records
	if i > 0 {
		count -= packs[i-1].records
	}
	return packs[i].at + stream.Position(packs[i].end-count)
}

func (x run) encode() []byte {
	dst := append(make([]byte, 0, 32+12*len(x.packs)), rowVersion, x.segment.Class)
	dst = putUint(putUint(putUint(dst, x.segment.Segment), x.firstArrivalMs), x.before)
	switch {
	case x.packs == nil:
	case isIndexed(x.segment.Class):
		dst = x.putBlocks(dst)
	default:
		dst = x.putPacks(dst)
	}
	return dst
}

// putBlocks appends the list of a run in an indexed class.
func (x run) putBlocks(dst []byte) []byte {
	dst = putUint(dst, len(x.packs))
	next := x.first
	for i, b := range x.packs {
		first, end := blockFirst(x.packs, i), b.at+stream.Position(b.end)
		dst = putUint(putUint(putUint(dst, first-next), first-b.at), end-first)
		dst = putUint(putUint(dst, b.offset), b.size)
		next = end
	}
	return dst
}

func (r *reader) blocks(next stream.Position) []inPack {
	list := make([]inPack, r.Count(5))
	r.Require(len(list) > 0 && next < stream.MaxPosition)
	var records uint64
	for i := range list {
		gap, within, count := r.position(), stream.Position(r.Uint32()), stream.Position(r.Uint32())
		r.Require(gap < stream.MaxPosition-next && (i > 0 && within <= gap || i == 0 && gap == 0 && within < next))
		at := next + gap - within
		next, records = next+gap+count, records+uint64(count)
		list[i] = inPack{at: at, end: uint32(within + count), records: uint32(records), offset: r.Uint32(), size: r.Uint32()}
		r.Require(count > 0 && next <= stream.MaxPosition && within+count <= math.MaxUint32 && list[i].size > stream.BlockOverhead)
	}
	r.Require(records <= math.MaxUint32)
	return list
}

// putPacks appends the list of a run in packs of a format version before 5.
func (x run) putPacks(dst []byte) []byte {
	dst = putUint(putUint(dst, x.first-x.packs[0].at), len(x.packs)-1)
	for i := 1; i < len(x.packs); i++ {
		dst = putUint(dst, x.packs[i].at-x.packs[i-1].at)
	}
	return dst
}

func (r *reader) packs(first stream.Position) []inPack {
	before := r.position()
	list := make([]inPack, 1+r.Count(1))
	list[0].at = first - before
	r.Require(before < first)
	for i := 1; i < len(list); i++ {
		list[i].at = list[i-1].at + r.position()
		r.Require(list[i].at > list[i-1].at)
	}
	return list
}

// decodeRunHead decodes a run without its list, which it returns still encoded.
func decodeRunHead(first stream.Position, b []byte) (x run, list []byte, err error) {
	r := newReader(b)
	if err := r.version("shard-segment row"); err != nil {
		return run{}, nil, err
	}
	x = run{first: first, segment: SegmentID{Class: r.Byte(), Segment: r.Uint64()}, firstArrivalMs: r.Int64(), before: r.Uint64()}
	if r.Failed() || !isPacked(x.segment.Class) {
		return x, nil, r.end("shard-segment row")
	}
	return x, b[len(b)-r.Len():], nil
}

func decodeRun(first stream.Position, b []byte) (run, error) {
	x, list, err := decodeRunHead(first, b)
	if len(list) == 0 {
		return x, err
	}
	r := newReader(list)
	if isIndexed(x.segment.Class) {
		x.packs = r.blocks(first)
	} else {
		x.packs = r.packs(first)
	}
	return x, r.end("shard-segment row")
}

// A segment-shard row lists the first positions of the shard's runs in the
// segment: one, or more after it went to another class and came back, or if they are long
// and in packs. The row of a stream's packs lists none.
func encodeRuns(firsts []stream.Position) []byte { return holders.Row{Runs: firsts}.Encode() }

func decodeRuns(b []byte) ([]stream.Position, error) {
	row, err := holders.Decode(b)
	return row.Runs, err
}
