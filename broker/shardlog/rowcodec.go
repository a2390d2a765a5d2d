package shardlog

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/stream"
)

const rowVersion = 1

// groupState is the group's one row.
type groupState struct {
	next         stream.Position // the least position that was never given
	timeMs       int64           // group time: the latest stamp
	segmentBytes uint64          // at which a segment is full
	hash         uint64          // of everything applied
	entries      uint64          // applied
	current      [classes]uint64 // the segment of each class that takes blocks, 0 = none yet
	livedMs      int64           // how far the time has come without its jumps
	mark         Mark            // not stored
}

const defaultSegmentBytes = 4 << 20

// groupVersion 2 says that shards may be further than their rows: see moves. readVersion
// is that of a group that has had records which go when they are read, packedVersion of one that
// has had packs.
const (
	groupVersion  = 2
	readVersion   = 3
	packedVersion = 4
)

func (g groupState) encode() []byte {
	version := byte(groupVersion)
	if g.current[ClassRead] > 0 {
		version = readVersion
	}
	if slices.Max(g.current[firstPacked:]) > 0 {
		version = packedVersion
	}
	dst := append(make([]byte, 0, 64), version)
	dst = putUint(dst, uint64(g.next))
	dst = putUint(dst, g.timeMs)
	dst = putUint(dst, g.segmentBytes)
	dst = append(dst, byte(g.hash>>56), byte(g.hash>>48), byte(g.hash>>40), byte(g.hash>>32),
		byte(g.hash>>24), byte(g.hash>>16), byte(g.hash>>8), byte(g.hash))
	dst = putUint(dst, g.entries)
	for _, s := range g.current[:ClassRead] {
		dst = putUint(dst, s)
	}
	dst = putUint(dst, g.livedMs)
	for _, s := range g.later(version) {
		dst = putUint(dst, s)
	}
	return dst
}

// later are the current segments of those classes that a version has and the first had not.
func (g *groupState) later(version byte) []uint64 {
	switch version {
	case readVersion:
		return g.current[ClassRead:firstPacked]
	case packedVersion:
		return g.current[ClassRead:]
	}
	return nil
}

func decodeGroup(b []byte) (groupState, error) {
	r := newReader(b)
	v := r.Byte()
	if r.Failed() || v < rowVersion || v > packedVersion {
		return groupState{}, fmt.Errorf("group row: version %d is unknown", v)
	}
	g := groupState{next: r.position(), timeMs: r.Int64(), segmentBytes: r.Uint64(), hash: r.Fixed64(), entries: r.Uint64()}
	for i := range g.current[:ClassRead] {
		g.current[i] = r.Uint64()
	}
	g.livedMs = r.Int64()
	for i := range g.later(v) {
		g.later(v)[i] = r.Uint64()
	}
	return g, r.end("group row")
}

func (r *reader) version(what string) error {
	if v := r.Byte(); r.Failed() || v != rowVersion {
		return fmt.Errorf("%s: version %d is unknown", what, v)
	}
	return nil
}

// shardRow is a shard's row: what is told of it and where its last block is.
type shardRow struct {
	ShardState
	last SegmentID // that holds its last block, zero if it never had one
}

func (s shardRow) encode() []byte {
	dst := append(make([]byte, 0, 112), rowVersion, byte(s.Phase))
	dst = putSpec(dst, s.ShardSpec)
	dst = putUint(dst, s.FloorMs)
	dst = putUint(dst, s.OpenedMs)
	dst = putUint(dst, s.ClosedMs)
	dst = putUint(dst, s.MetaIndex)
	dst = putUint(dst, uint64(s.FirstPosition))
	dst = putUint(dst, uint64(s.LastPosition))
	dst = putUint(dst, uint64(s.EndPosition))
	dst = putUint(dst, s.LastArrivalMs)
	dst = putUint(dst, s.Records)
	dst = putUint(dst, s.Bytes)
	return putUint(append(dst, s.last.Class), s.last.Segment)
}

func decodeShard(b []byte) (shardRow, error) {
	r := newReader(b)
	if err := r.version("shard row"); err != nil {
		return shardRow{}, err
	}
	var s shardRow
	s.Phase, s.ShardSpec, s.FloorMs, s.OpenedMs, s.ClosedMs, s.MetaIndex = Phase(r.Byte()), r.spec(), r.Int64(), r.Int64(), r.Int64(), r.Uint64()
	s.FirstPosition, s.LastPosition, s.EndPosition = r.position(), r.position(), r.position()
	s.LastArrivalMs, s.Records, s.Bytes = r.Int64(), r.Uint64(), r.Uint64()
	s.last = SegmentID{Class: r.Byte(), Segment: r.Uint64()}
	r.Require(s.Phase >= Prepared && s.Phase <= Deleting)
	return s, r.end("shard row")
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

// run is a stretch of one shard's blocks within one segment: the value of a
// shard-segment row, whose key holds the shard and the first position.
type run struct {
	first          stream.Position
	segment        SegmentID
	firstArrivalMs int64
	before         uint64 // records that the shard had when it began
	// Its blocks, if they are in packs. The row has them once the run is closed.
	packs []inPack
}

func (x run) encode() []byte {
	dst := append(make([]byte, 0, 24+3*len(x.packs)), rowVersion, x.segment.Class)
	dst = putUint(putUint(putUint(dst, x.segment.Segment), x.firstArrivalMs), x.before)
	if x.packs == nil {
		return dst
	}
	dst = putUint(putUint(dst, uint64(x.first-x.packs[0].at)), len(x.packs)-1)
	for i := 1; i < len(x.packs); i++ {
		dst = putUint(dst, uint64(x.packs[i].at-x.packs[i-1].at))
	}
	return dst
}

func decodeRun(first stream.Position, b []byte) (run, error) {
	r := newReader(b)
	if err := r.version("shard-segment row"); err != nil {
		return run{}, err
	}
	x := run{first: first, segment: SegmentID{Class: r.Byte(), Segment: r.Uint64()}, firstArrivalMs: r.Int64(), before: r.Uint64()}
	if isPacked(x.segment.Class) && r.Len() > 0 {
		before := r.position()
		x.packs = make([]inPack, 1+r.Count(1))
		x.packs[0].at = first - before
		r.Require(before < first)
		for i := 1; i < len(x.packs); i++ {
			x.packs[i].at = x.packs[i-1].at + r.position()
			r.Require(x.packs[i].at > x.packs[i-1].at)
		}
	}
	return x, r.end("shard-segment row")
}

// A segment-shard row lists the first positions of the shard's runs in the
// segment: one, or more after it went to another class and came back, or if they are long
// and in packs. The row of a stream's packs lists none.
func encodeRuns(firsts []stream.Position) []byte {
	dst := append(make([]byte, 0, 16), rowVersion)
	dst = putUint(dst, len(firsts))
	for _, p := range firsts {
		dst = putUint(dst, uint64(p))
	}
	return dst
}

func decodeRuns(b []byte) ([]stream.Position, error) {
	r := newReader(b)
	if err := r.version("segment-shard row"); err != nil {
		return nil, err
	}
	firsts := make([]stream.Position, r.Count(1))
	for i := range firsts {
		firsts[i] = r.position()
	}
	return firsts, r.end("segment-shard row")
}
