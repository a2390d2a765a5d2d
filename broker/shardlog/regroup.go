package shardlog

import (
	"errors"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/runindex"
	"github.com/runnel-io/runnel/broker/internal/segmentscan"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// LiveStreams returns, in order, the streams of a segment's shards that have not been deleted.
func (m *Machine) LiveStreams(id SegmentID) ([]stream.StreamID, error) {
	holds, err := m.holders(id, nil)
	var streams []stream.StreamID
	for _, h := range holds {
		if s, ok := m.Shard(h.shard); ok && s.Phase != Deleting {
			streams = append(streams, h.shard.Stream)
		}
	}
	return slices.Compact(streams), err
}

// Regroup calls each for a stream's blocks in a closed segment of any layout, in the order of shards
// and positions. A block is verified, as it is stored, and valid only during the call; before is the
// number of records that its shard had until then. Deleted shards and refused blocks are left out.
//
// snapshot must not change meanwhile. If a block is corrupt or missing, the error matches storage.ErrCorrupt.
func Regroup(snapshot storage.Reader, group uint32, id SegmentID, of stream.StreamID, each func(shard stream.ShardID, b stream.Block, before uint64) error) (err error) {
	it, err := snapshot.NewIter(key.SegmentBounds(group, id.Class, id.Segment))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	r := regrouper{segmentscan.Blocks{Group: group, Class: id.Class, Segment: id.Segment, Iter: it, Each: each}, snapshot}
	holder := func(s stream.ShardID) []byte { return key.SegmentShard(group, id.Class, id.Segment, s) }
	return scan(snapshot, holder(stream.ShardID{Stream: of}), holder(key.Packs(of)), r.copyShard)
}

type regrouper struct {
	segmentscan.Blocks
	snapshot storage.Reader
}

// copyShard takes a segment-shard row.
func (r *regrouper) copyShard(k, v []byte) (err error) {
	if _, _, _, r.Shard, err = key.ParseSegmentShard(k); err != nil {
		return err
	}
	firsts, err := decodeRuns(v)
	if err != nil {
		return err
	}
	v, ok, err := get(r.snapshot, key.Shard(r.Group, r.Shard))
	if err != nil || !ok {
		return err
	}
	if row, err := shardstate.DecodeRow(v); err != nil || row.Phase == Deleting {
		return err
	}
	firsts = append(firsts, stream.MaxPosition)
	for i := 1; i < len(firsts) && err == nil; i++ {
		err = r.copyRun(firsts[i-1], firsts[i])
	}
	return err
}

func (r *regrouper) copyRun(first, end stream.Position) error {
	v, _, err := get(r.snapshot, key.ShardSegment(r.Group, r.Shard, first))
	if err != nil {
		return err
	}
	x, err := runindex.DecodeRun(first, v)
	if err == nil && (x.Segment != SegmentID{Class: r.Class, Segment: r.Segment} || isPacked(r.Class) && x.Packs == nil) {
		err = errors.New("its run is open or belongs to another segment")
	}
	if err != nil {
		return r.Corrupt(first, err)
	}
	r.Before = x.Before
	if !isPacked(r.Class) {
		return r.Rows(first, end)
	}
	for i := 0; i < len(x.Packs) && err == nil; i++ {
		if isIndexed(r.Class) {
			err = r.Indexed(x.Packs[i].At, runindex.BlockFirst(x.Packs, i), x.Packs[i].Offset, x.Packs[i].Size)
		} else {
			err = r.Packed(x.Packs[i].At)
		}
	}
	return err
}
