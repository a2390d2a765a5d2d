package feed

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/internal/service/shardscan"
	"github.com/runnel-io/runnel/stream"
)

// Source is the part of a stream that a queue delivers.
type Source struct {
	Broker  *broker.Broker
	Stream  stream.StreamID
	StartMs int64 // excludes records that arrived earlier
	Start   Start
	// CreatedMs is when the queue was created. OnExpired, if set, gets the new records that expired
	// before they were read; it is called under the feed's lock.
	CreatedMs int64
	OnExpired func(Expired)

	beforeRead func(ctx context.Context, shard uint32) error // lets tests fail or delay reads
}

// Start is the first position of each Raft group. Positions number a group's records across its
// shards, so a Start also holds for shards that are created later.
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

// Metadata returns the stream as this node knows it.
func (s Source) Metadata() (*metadata.Stream, error) {
	meta, ok := s.Broker.Cluster().Metadata().StreamByID(s.Stream)
	if !ok {
		return nil, stream.Errorf(stream.CodeNotFound, "the queue's stream has been deleted")
	}
	return meta, nil
}

// Removed reports whether a shard has expired. One that meta is too old to know has not.
func Removed(meta *metadata.Stream, index uint32) bool {
	_, exists := meta.Shard(index)
	return !exists && index < meta.NextShard
}

func (s Source) nowMs() int64 { return s.Broker.Cluster().NowMs() }

func (s Source) shardID(index uint32) stream.ShardID {
	return stream.ShardID{Stream: s.Stream, Index: index}
}

// position returns where a shard's new records begin, or 0 for its beginning or StartMs.
func (s Source) position(sh *metadata.Shard, cursors map[uint32]stream.Position) stream.Position {
	return max(cursors[sh.ID.Index], s.Start[sh.Group])
}

// Retained returns a position before which a shard has no records left, and the arrival time of the
// record there, or 0 if there is none.
func (s Source) Retained(ctx context.Context, sh *metadata.Shard) (first stream.Position, arrivedMs int64, err error) {
	h, err := firstBlock(ctx, s.Broker, sh.ID, 0)
	if err == nil && h.Count == 0 {
		h.First, err = s.emptyUntil(ctx, sh.Group, sh.ID.Index, 0)
	}
	return h.First, h.ArrivedMs, err
}

// firstBlock returns the header of a shard's oldest block since a time, or zero if there is none
// or the shard has expired.
func firstBlock(ctx context.Context, b *broker.Broker, id stream.ShardID, sinceMs int64) (stream.BlockHeader, error) {
	peeked, err := b.Peek(ctx, broker.PeekRequest{Shard: id, From: 1, Before: stream.MaxPosition, SinceMs: sinceMs, MaxBytes: 1})
	if stream.CodeOf(err) == stream.CodeNotFound {
		return stream.BlockHeader{}, nil
	}
	if err != nil || len(peeked.Blocks) == 0 {
		return stream.BlockHeader{}, err
	}
	block, err := stream.ParseBlock(peeked.Blocks[0])
	return block.Header(), err
}

// emptyUntil returns an end such that a shard has no record in [from, end) and will never get one.
func (s Source) emptyUntil(ctx context.Context, group, index uint32, from stream.Position) (stream.Position, error) {
	e, err := s.Broker.Extents(ctx, broker.ExtentsRequest{Group: group, Stream: s.Stream, Shard: int64(index), From: from})
	if err != nil || len(e.Shards) > 0 {
		return from, err
	}
	return max(from, e.Next), nil
}

// publicMessage returns the text of an error without its private cause.
func publicMessage(err error) string {
	if e, ok := errors.AsType[*stream.Error](err); ok {
		return e.Message
	}
	return "the shard's leader did not respond"
}
