package streamrestore

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// container is the copy of a segment or of a tiered object.
type container struct {
	name       string
	lastMs     int64 // when its last record arrived
	object     *backup.Object
	increments [][]backup.Piece // of a segment
}

// blockFunc receives a block, which is valid only during the call. pack is the position of the
// block's pack, or 0 if it is in none.
type blockFunc func(shard uint32, pack stream.Position, b stream.Block) error

// scan passes a stream's blocks to each. Those of one shard come in order. It holds one piece at a time.
func (c *container) scan(ctx context.Context, from backup.Place, id stream.StreamID, each blockFunc) error {
	if c.object != nil {
		return objectError(c.object.Scan(ctx, from, func(shard stream.ShardID, b stream.Block) error { return each(shard.Index, 0, b) }))
	}
	for i, pieces := range c.increments {
		for n, p := range pieces {
			last, err := scanPiece(ctx, from, p, id, each)
			if err != nil {
				return err
			}
			if last > id { // rows are in the order of their streams
				break
			}
			if last < id {
				c.increments[i] = pieces[n+1:] // for the next scan
			}
		}
	}
	return nil
}

// scanPiece returns the stream of the piece's last row.
func scanPiece(ctx context.Context, from backup.Place, p backup.Piece, id stream.StreamID, each blockFunc) (last stream.StreamID, err error) {
	var failed error // of each, which is not the piece's fault
	err = backup.ReadPiece(ctx, from, p, func(k, v []byte) error {
		row, err := key.ParseBlock(k)
		if last = row.Shard.Stream; err == nil && last == id {
			var pack stream.Position
			if row.IsPack() {
				pack = row.First
			}
			var unreadable error
			err = shardlog.EachBlock(row, v, func(k key.BlockKey, b stream.Block) {
				if failed != nil || unreadable != nil {
					return
				}
				if b, unreadable = packdict.Resolve(b, v); unreadable == nil {
					failed = each(k.Shard.Index, pack, b)
				}
			})
			err = errors.Join(err, unreadable)
		}
		if err != nil {
			return damaged("%w", err)
		}
		return errors.Join(failed, ctx.Err())
	})
	if failed != nil {
		return 0, failed
	}
	return last, err
}

func objectError(err error) error {
	if errors.Is(err, tier.ErrCorrupt) {
		return damaged("%w", err)
	}
	return err
}
