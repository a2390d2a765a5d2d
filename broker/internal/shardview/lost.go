package shardview

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Before returns the last record of a run that it finds stored in [lo, hi), or the zero Place. The stamps of lost
// copies are lost with them, so only their neighbors can show where they were.
func (v *View) Before(ctx context.Context, in shardstate.Run, lo, hi stream.Position) (last mirror.Place) {
	lo = max(lo, in.StoredAfter+1)
	for at := lo; lo < hi && ctx.Err() == nil; at = lo + (hi-lo)/2 {
		blocks, _ := run{v, in}.readStored(ctx, at, 0, 1, 1)
		if len(blocks) == 0 || blocks[0].Header().First >= hi {
			hi = at
			continue
		}
		lo = blocks[0].Last() + 1
		_, _ = v.searchBlock(ctx, blocks[0], func(p *mirror.Place) bool { // after an error, an earlier record is still a bound
			last = *p
			return false
		})
	}
	return last
}

// After returns the first record of a run that is stored after a position. ok is false if there is none, or if
// it cannot be read.
func (v *View) After(ctx context.Context, in shardstate.Run, stored stream.Position) (_ mirror.Stored, ok bool) {
	if stored >= in.StoredLast || ctx.Err() != nil {
		return mirror.Stored{}, false
	}
	blocks, _ := run{v, in}.readStored(ctx, stored+1, 0, 1, 1)
	if len(blocks) == 0 {
		return mirror.Stored{}, false
	}
	found, err := v.searchBlock(ctx, blocks[0], func(*mirror.Place) bool { return true })
	return found.record, err == nil && found.at > stored
}

// OnlyLost reports whether no record from a position on can have expired, so that any which a read skips were lost.
// Records expire oldest first. None has if the stream is younger than its floors, and none after one that is readable.
func (v *View) OnlyLost(ctx context.Context, from stream.Position, floorMs int64) bool {
	ref, err := v.svc.groups.ShardByID(ctx, v.id)
	if err == nil && ref.Stream.CreatedMs-mirror.MaxAheadMs > max(floorMs, v.copies.Get().FloorMs, v.StoredFloorMs()) {
		return true
	}
	oldest, _ := v.Read(ctx, 1, floorMs, 1, 1) // an error proves nothing, and must not stop a read of later records
	return len(oldest.Blocks) > 0 && oldest.Blocks[0].Header().First < from
}
