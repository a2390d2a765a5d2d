package shardview

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// hit is a copied record that a search has found. It is zero if there is none.
type hit struct {
	at     stream.Position // in the group
	record mirror.Stored
	block  stream.Block // decoded
}

// seek finds the first copied record from a position on that arrived at or after floorMs.
func (v run) seek(ctx context.Context, from stream.Position, floorMs int64) (hit, error) {
	if max(from, 1) > v.Last.Position {
		return hit{}, nil
	}
	floorMs = max(floorMs, v.copies.FloorMs)
	h := v.svc.hints.before(v.id, from)
	near := from <= v.First || h.next != 0 && from-h.next <= stream.MaxReadRecords
	return v.search(ctx, h.stored, near, floorMs, func(p *mirror.Place) bool {
		return p.Position >= from && p.ArrivedMs >= floorMs
	})
}

// search finds the first copied record that is stored at or after lo and has reached a target, as all later
// ones then have. If near is set it first tries the block at lo, where a sequential reader continues.
//
// It then steps back from the end, ever further, until it can bisect. A reader of recent records therefore
// does not depend on old ones, which may be in an object store that is slow or down.
func (v run) search(ctx context.Context, lo stream.Position, near bool, floorMs int64, reached func(*mirror.Place) bool) (best hit, _ error) {
	if v.Expired || !reached(&v.Last) {
		return hit{}, nil
	}
	lo = max(lo, v.StoredAfter+1)
	// Every record before lo falls short, and best is the first from hi on.
	end := v.StoredLast + 1
	for hi := end; lo < hi; near = false {
		at := lo
		if !near {
			at = hi - min(1+2*(end-hi), (hi-lo+1)/2)
		}
		blocks, err := v.readStored(ctx, at, floorMs, 1, 1)
		if err != nil {
			return hit{}, err
		}
		if len(blocks) == 0 || blocks[0].Header().First >= hi {
			hi = at
			continue
		}
		found, err := v.searchBlock(ctx, blocks[0], reached)
		switch {
		case err != nil:
			return hit{}, err
		case found.at == 0:
			lo = blocks[0].Last() + 1
		case found.at > blocks[0].Header().First:
			best, hi = found, lo
		default:
			best, hi = found, min(at, found.at)
		}
	}
	if best.at != 0 {
		v.svc.hints.add(v.id, hint{next: best.record.Previous + 1, stored: best.at})
	}
	return best, nil
}

func (v *View) searchBlock(ctx context.Context, block stream.Block, reached func(*mirror.Place) bool) (found hit, err error) {
	if found.block, err = v.decode(ctx, block); err != nil {
		return hit{}, err
	}
	for at, record := range found.block.All() {
		if found.record, err = mirror.ParseStored(record); err != nil || reached(&found.record.Place) {
			found.at = at
			return found, err
		}
	}
	return hit{}, nil
}

// readStored returns stored blocks of copied records. It passes over those that were stored too early to have
// any from floorMs on, which may be gone from tiered storage.
func (v run) readStored(ctx context.Context, at stream.Position, floorMs int64, maxRecords, maxBytes int) ([]stream.Block, error) {
	blocks, _, err := v.group.Machine.ReadContext(ctx, v.id, at, floorMs-mirror.MaxAheadMs, maxRecords, maxBytes)
	return upTo(blocks, v.StoredLast), err
}

// decode decrypts and expands a stored block.
func (v *View) decode(ctx context.Context, block stream.Block) (stream.Block, error) {
	ref, err := v.svc.groups.ShardByID(ctx, v.id)
	if err != nil {
		return stream.Block{}, err
	}
	opened, err := v.svc.keys.OpenBlocks(ctx, ref, v.group, []stream.Block{block})
	if err != nil {
		return stream.Block{}, err
	}
	return v.svc.keys.ExpandStored(ref, v.group.ID, opened[0])
}
