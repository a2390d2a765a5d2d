package shardkind

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// segments implements kind.Segments.
type segments struct{}

func (segments) List(snapshot storage.Reader, group uint32, after kind.SegmentID, limit int) ([]kind.Segment, error) {
	held, err := shardlog.Hold(snapshot, group)
	if err != nil {
		return nil, err
	}
	infos, err := held.Segments(shardlog.SegmentID(after), limit)
	var list []kind.Segment
	for _, s := range infos {
		list = append(list, kind.Segment{
			SegmentID: kind.SegmentID(s.SegmentID), FirstPosition: s.FirstPosition, LastPosition: s.LastPosition,
			FirstArrivalMs: s.FirstArrivalMs, LastArrivalMs: s.LastArrivalMs, Bytes: s.Bytes, Blocks: s.Blocks, Closed: held.Closed(s.SegmentID),
			Incremental: held.Incremental(s.SegmentID),
		})
	}
	return list, err
}

func (segments) Rows(snapshot storage.Reader, group uint32, id kind.SegmentID, after stream.Position, from []byte, each func(k, v []byte) error) error {
	held, err := shardlog.Hold(snapshot, group)
	if err != nil {
		return err
	}
	return held.RowsAfter(shardlog.SegmentID(id), after, from, each)
}

func (segments) Filter(state storage.Reader, group uint32, id kind.SegmentID) func(k, v []byte) (bool, error) {
	return (&blockFilter{state: state, group: group, segment: shardlog.SegmentID(id)}).keep
}

func (segments) Locate(k []byte) (name string, end []byte, ok bool) {
	b, err := key.ParseBlock(k)
	if err != nil {
		return "", nil, false
	}
	_, end = key.SegmentBounds(b.Group, b.Class, b.Segment)
	return segmentName(b), end, true
}

func segmentOf(k key.BlockKey) shardlog.SegmentID {
	return shardlog.SegmentID{Class: k.Class, Segment: k.Segment}
}

func segmentName(k key.BlockKey) string { return fmt.Sprintf("group %d, %s", k.Group, segmentOf(k)) }

// blockFilter drops the blocks of shards that were deleted after their segment was
// backed up, and verifies the others.
type blockFilter struct {
	state   storage.Reader
	group   uint32
	segment shardlog.SegmentID

	// The last lookup is cached, because a shard's blocks are adjacent.
	cached bool
	shard  stream.ShardID
	exists bool
}

func (f *blockFilter) keep(k, v []byte) (bool, error) {
	b, err := key.ParseBlock(k)
	if err != nil || b.Group != f.group || segmentOf(b) != f.segment {
		return false, fmt.Errorf("%w: %.64x does not belong to the segment", kind.ErrBadRow, k)
	}
	if !f.cached || b.Shard != f.shard {
		f.shard, f.cached = b.Shard, true
		if f.exists, err = shardlog.HasShard(f.state, f.group, f.segment, b.Shard); err != nil {
			return false, err
		}
	}
	if !f.exists {
		return false, nil
	}
	if err := shardlog.EachBlock(b, v, func(key.BlockKey, stream.Block) {}); err != nil {
		return false, fmt.Errorf("%w: block at position %d: %w", kind.ErrBadRow, b.First, err)
	}
	return true, nil
}
