package feed

import (
	"context"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Retained returns a position before which a shard has no records left, and the arrival time of the
// record there, or 0 if there is none.
func (s Source) Retained(ctx context.Context, sh *metadata.Shard) (first stream.Position, arrivedMs int64, err error) {
	h, err := firstBlock(ctx, s.Broker, sh, 0)
	if err != nil {
		return 0, 0, err
	}
	if h.Count == 0 {
		first, err = s.emptyUntil(ctx, sh, 0)
		return first, 0, err
	}
	// If the shard has left and returned since sh, another group can have earlier records.
	if stayed, err := s.stayed(ctx, sh); !stayed {
		return 0, 0, err
	}
	return h.First, h.ArrivedMs, nil
}

// firstBlock returns the header of a shard's oldest block since a time, or zero if there is none
// or the shard has expired.
func firstBlock(ctx context.Context, b *broker.Broker, sh *metadata.Shard, sinceMs int64) (stream.BlockHeader, error) {
	for from := sh.History.Dropped() + 1; from < stream.MaxPosition; {
		req := broker.PeekRequest{Shard: sh.ID, Group: sh.Group, From: from, Before: stream.MaxPosition, SinceMs: sinceMs, MaxBytes: 1}
		if span, earlier := sh.History.At(from); earlier {
			req.Group, req.Before = span.Group, span.Last+1
		}
		switch peeked, err := b.Peek(ctx, req); {
		case stream.CodeOf(err) == stream.CodeNotFound:
			return stream.BlockHeader{}, nil
		case err != nil:
			return stream.BlockHeader{}, err
		case len(peeked.Blocks) > 0:
			block, err := stream.ParseBlock(peeked.Blocks[0])
			return block.Header(), err
		}
		from = req.Before
	}
	return stream.BlockHeader{}, nil
}

// emptyUntil returns an end such that a shard has no record in [from, end) and will never get one.
func (s Source) emptyUntil(ctx context.Context, sh *metadata.Shard, from stream.Position) (stream.Position, error) {
	end, role := from, s.role()
	if role.Copied() {
		copied, err := s.shardEnd(ctx, sh)
		if err != nil {
			return from, err
		}
		end = max(end, copied)
	}
	for _, group := range sh.Groups() {
		e, err := s.Broker.Extents(ctx, broker.ExtentsRequest{Group: group, Stream: s.Stream, Shard: int64(sh.ID.Index), From: from})
		if err != nil || len(e.Shards) > 0 {
			return from, err
		}
		if group == sh.Group && role.State != mirror.Copying {
			end = max(end, e.Next)
		}
	}
	// The head's next position bounds the shard's future records only if the shard was still there.
	if stayed, err := s.stayed(ctx, sh); !stayed {
		return from, err
	}
	return end, nil
}

// stayed reports whether a shard has been in its group from the time that sh describes until now.
func (s Source) stayed(ctx context.Context, sh *metadata.Shard) (bool, error) {
	if sh.Phase == metadata.Closed {
		return true, nil
	}
	if err := s.Broker.Cluster().ReadBarrier(ctx); err != nil {
		return false, err
	}
	meta, err := s.Metadata()
	if err != nil {
		return false, err
	}
	now, ok := meta.Shard(sh.ID.Index)
	return ok && now.MovingTo == 0 && now.History.Count() == sh.History.Count(), nil
}
