package feed

import (
	"cmp"
	"context"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/stream"
)

// Start is the first position of each Raft group. Positions number a group's records across its
// shards, so a Start also holds for shards that are created or moved later: a record is excluded if it
// precedes the position of the group that stores it.
type Start map[uint32]stream.Position

const startVersion = 1

// Latest returns a Start that excludes the records which a stream has now.
func Latest(ctx context.Context, b *broker.Broker, id stream.StreamID) (Start, error) {
	snapshot, err := shardscan.Take(ctx, b, shardscan.Cursor{Stream: id, Shard: shardscan.AllShards})
	if err != nil {
		return nil, err
	}
	start := Start{}
	for group, cut := range snapshot.End().Groups {
		start[group] = cut.At
	}
	return start, nil
}

// Encode returns the stored form of s.
func (s Start) Encode() []byte {
	b := []byte{startVersion}
	for _, group := range slices.Sorted(maps.Keys(s)) {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(group)), uint64(s[group]))
	}
	return b
}

// ParseStart reverses Encode. An empty b excludes nothing.
func ParseStart(b []byte) (Start, error) {
	start, r := Start{}, varint.NewReader(b)
	for r.Require(len(b) == 0 || r.Byte() == startVersion); r.Len() > 0; {
		group := r.Uint32()
		start[group] = stream.Position(r.Int64())
	}
	if r.Failed() {
		return nil, stream.Errorf(stream.CodeCorrupt, "the queue's starting position is corrupt, or a newer version of Runnel wrote it")
	}
	return start, nil
}

// position returns where a shard's new records begin, or 0 for its beginning or StartMs.
//
// A group's positions keep rising after a shard has left it. If the queue was created in the middle of
// a move, the old group's Start can therefore lie beyond records that the new group stores later. The
// result is not final until the metadata shows where the shard's span in the old group has ended.
func (s Source) position(sh *metadata.Shard, cursors map[uint32]stream.Position) (at stream.Position, final bool) {
	if cursor := cmp.Or(cursors[sh.ID.Index], s.shardStart[sh.ID.Index]); cursor > 0 {
		return cursor, true
	}
	if s.Start.excludesDropped(sh.History) {
		at = sh.History.Dropped() + 1 // an earlier read would report them as lost
	}
	for _, span := range sh.History.Earlier() {
		if start := s.Start[span.Group]; start <= span.Last {
			return max(at, start), true
		}
		at = span.Last + 1
	}
	start := s.Start[sh.Group]
	return max(at, start), sh.MovingTo == 0 || start <= at
}

// excludesDropped reports whether a shard has expired spans, and all their records are known to precede s.
// The history no longer names their groups, so every group that the shard has left must agree.
func (s Start) excludesDropped(h *spans.History) (excluded bool) {
	if h.Dropped() == 0 {
		return false
	}
	for _, group := range h.Former {
		start, listed := s[group]
		if listed && start <= h.Dropped() {
			return false
		}
		excluded = excluded || listed
	}
	return excluded
}
