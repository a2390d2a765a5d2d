package tierstate

import (
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Reader reads a shard whose blocks lie partly in evicted objects and partly in the local store.
type Reader struct {
	Store  storage.Reader
	Group  uint32
	Client *tier.Client  // nil on a node without tiered storage
	Arena  *borrow.Arena // for tier.Query; may be nil
}

// Local returns the first local blocks at positions from to last, and none only if there are none.
// It may leave out the blocks of a segment that is removed during the call.
type Local func(from, last stream.Position) ([]stream.Block, error)

// Read returns the first blocks of q without a gap, and none only if there are none. They come from
// one object or from the local store, so there may be fewer than the limits allow.
//
// Read holds no snapshot while it waits for the object store. Blocks move only from the local store
// to objects, in the batch that adds the objects' rows. So a local read has missed nothing if Find
// returns the same objects before and after it.
func (r Reader) Read(ctx context.Context, q Range, maxRecords, maxBytes int, local Local) ([]stream.Block, error) {
	var objects []Object
	changed := func() (bool, error) {
		now, err := Find(r.Store, r.Group, q)
		same := slices.EqualFunc(objects, now, func(a, b Object) bool { return a.Segment == b.Segment })
		objects = now
		return !same, err
	}
	for {
		if r.Client != nil { // without one, expect no objects; the second look-up still finds them
			if _, err := changed(); err != nil {
				return nil, err
			}
		}
		part := q // up to part.Last, no other object has blocks of q
		for _, o := range objects {
			part.Last = min(part.Last, o.Last)
		}
		blocks, readErr := local(part.From, part.Last)
		if len(objects) == 0 && planted.On(planted.TierReadRace) {
			return blocks, readErr
		}
		if moved, err := changed(); err != nil {
			return nil, err
		} else if moved {
			continue
		}
		if readErr != nil || len(objects) == 0 {
			return blocks, readErr
		}
		if blocks, readErr = r.merge(ctx, part, q.Last, maxRecords, maxBytes, blocks, objects); readErr != nil {
			if expired, err := changed(); err != nil || !expired {
				return nil, readErr
			}
			continue
		}
		if len(blocks) > 0 || part.Last == q.Last {
			return blocks, nil
		}
		q.From = part.Last + 1
	}
}

// merge returns the blocks of the source that has the first block of q, up to where another begins.
// The shard is read ahead up to position last.
func (r Reader) merge(ctx context.Context, q Range, last stream.Position, maxRecords, maxBytes int, blocks []stream.Block, objects []Object) ([]stream.Block, error) {
	end := q.Last + 1
	for _, o := range objects {
		if o.First >= end || len(blocks) > 0 && o.First > blocks[0].Last() {
			end = min(end, o.First) // no request is needed to know that it comes later
			continue
		}
		res, err := r.Client.Read(ctx, o.Ref(r.Group), tier.Query{
			Shard: q.Shard, From: q.From, End: end, FloorMs: q.FloorMs, MaxRecords: maxRecords, MaxBytes: maxBytes, Arena: r.Arena,
			Following: tier.ObjectsFunc(func(n int) []tier.Ref { return r.following(o, q.Shard, last, n) }),
		})
		if err != nil && !planted.On(planted.TierSkipUnreadable) {
			return nil, err
		}
		later := res.Blocks
		if len(later) > 0 && (len(blocks) == 0 || later[0].Last() < blocks[0].Last()) {
			blocks, later = later, blocks
		}
		if len(later) > 0 {
			end = min(end, later[0].Header().First)
		}
	}
	if i := slices.IndexFunc(blocks, func(b stream.Block) bool { return b.Header().First >= end }); i >= 0 {
		blocks = blocks[:i:i]
	}
	return blocks, nil
}

// following returns up to n objects of o's class that may hold the shard's records after o, up to position last.
func (r Reader) following(o Object, id stream.ShardID, last stream.Position, n int) (refs []tier.Ref) {
	if o.Last >= last {
		return nil
	}
	const maxRows = 256 // a quiet shard may be in few objects
	lo, hi := evictedKey(r.Group, id.Stream, o.Segment.Class, o.Last+1), evictedKey(r.Group, id.Stream, o.Segment.Class, pastClass)
	// The read that needs an unreadable row reports the error.
	_ = walk(r.Store, r.Group, lo, hi, func(c *cursor) {
		for ok, rows := c.first(), 0; ok && c.First <= last && len(refs) < n && rows < maxRows; ok, rows = c.next(), rows+1 {
			if !c.Lost() && c.Shards.MayHave(id.Index) {
				refs = append(refs, c.Ref(r.Group))
			}
		}
	})
	return refs
}

// RecordsBefore returns how many records a shard had before its record at p, if that has been evicted.
func (r Reader) RecordsBefore(ctx context.Context, id stream.ShardID, p stream.Position) (before uint64, evicted bool, err error) {
	objects, err := Find(r.Store, r.Group, Range{Shard: id, From: p, Last: p})
	if err != nil {
		return 0, false, err
	}
	for _, o := range objects {
		res, err := r.Client.Read(ctx, o.Ref(r.Group), tier.Query{Shard: id, From: p, End: p + 1, MaxRecords: 1, MaxBytes: 1})
		if err != nil {
			return 0, false, err
		}
		if len(res.Blocks) > 0 {
			return res.Before + uint64(p-res.Blocks[0].Header().First), true, nil
		}
	}
	return 0, false, nil
}

// Locate returns the chunk that has the first records of q, without downloading it. It returns the
// zero Place if those records may be local or in any of several objects, or if there are none.
func (r Reader) Locate(ctx context.Context, q Range, local Local) (tier.Place, error) {
	for q.From <= q.Last {
		objects, err := Find(r.Store, r.Group, q)
		if err != nil || len(objects) == 0 {
			return tier.Place{}, err
		}
		slices.SortFunc(objects, func(a, b Object) int { return cmp.Compare(a.First, b.First) })
		o := objects[0]
		if len(objects) > 1 && objects[1].First <= o.Last {
			break
		}
		if blocks, err := local(q.From, min(q.Last, o.Last)); err != nil || len(blocks) > 0 {
			return tier.Place{}, err
		}
		place, err := r.Client.Locate(ctx, o.Ref(r.Group), tier.Query{Shard: q.Shard, From: q.From, End: q.Last + 1, FloorMs: q.FloorMs})
		if err != nil || place.Records > 0 {
			return place, err
		}
		q.From = o.Last + 1
	}
	return tier.Place{}, nil
}
