package shardlog

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/staterows"
	"github.com/runnel-io/runnel/stream"
)

const rowVersion = staterows.Version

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
// has had packs, and indexedVersion of one that has had an indexed class.
const (
	groupVersion   = 2
	readVersion    = 3
	packedVersion  = 4
	indexedVersion = 5
)

func (g groupState) encode() []byte {
	version := byte(groupVersion)
	if g.current[ClassRead] > 0 {
		version = readVersion
	}
	if slices.Max(g.current[firstPacked:]) > 0 {
		version = packedVersion
	}
	if slices.Max(g.current[firstIndexed:]) > 0 {
		version = indexedVersion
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
		return g.current[ClassRead:firstIndexed]
	case indexedVersion:
		return g.current[ClassRead:]
	}
	return nil
}

func decodeGroup(b []byte) (groupState, error) {
	r := newReader(b)
	v := r.Byte()
	if r.Failed() || v < rowVersion || v > indexedVersion {
		return groupState{}, fmt.Errorf("group row: version %d is unknown", v)
	}
	g := groupState{next: r.Position(), timeMs: r.Int64(), segmentBytes: r.Uint64(), hash: r.Fixed64(), entries: r.Uint64()}
	for i := range g.current[:ClassRead] {
		g.current[i] = r.Uint64()
	}
	g.livedMs = r.Int64()
	for i := range g.later(v) {
		g.later(v)[i] = r.Uint64()
	}
	return g, r.End("group row")
}
