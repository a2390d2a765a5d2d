package broker

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/stream"
)

// MoveShards hands open shards of a stream to other data groups, and returns when those take their
// records. No records are copied. A shard that is already in its target stays as it is. After an error,
// some of the shards may have moved, or may still move.
//
// Errors: CodeNotFound, CodeInUse unless the stream is ACTIVE, CodeLimitExceeded if a shard's records
// are in too many pieces, and CodeInvalidArgument for a closed shard or before format version 6.
func (b *Broker) MoveShards(ctx context.Context, id stream.StreamID, moves []spans.Move) error {
	return b.control.MoveShards(ctx, id, moves)
}
