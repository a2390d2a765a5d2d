// Package shardview shows a shard's records in one data group as readers must see them. Records that a
// mirror has copied get back the positions and arrival times of their source; all others pass unchanged.
// See docs/design/mirrors.md.
package shardview

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/encryption"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Service is safe for concurrent use.
type Service struct {
	groups *shardgroup.Service
	keys   *encryption.Service
	hints  hints
}

// New returns the Service of a node.
func New(groups *shardgroup.Service, keys *encryption.Service) *Service {
	return &Service{groups: groups, keys: keys}
}

// View is a shard in one state. It does not show records that were copied later.
type View struct {
	svc    *Service
	group  *shardgroup.Group
	id     stream.ShardID
	copies shardstate.Mirror
	// onlyCopies is also set for a prepared shard, which may become a copy during a read.
	onlyCopies bool
}

// Of returns the view of a shard whose state in g is st.
func (svc *Service) Of(g *shardgroup.Group, st *shardlog.ShardState) View {
	return View{svc, g, st.ID, st.Mirror.Get(), st.Mirror.Copying() || st.Phase == shardlog.Prepared}
}

// Result is the result of a read.
type Result struct {
	Blocks  []stream.Block
	Origins [][]stream.Origin // empty, or an entry for each block
	Next    stream.Position
	// SkippedCopies means that copied records between the start of the read and Blocks have expired.
	SkippedCopies bool
}

// Read is like shardlog.Machine.Read. Blocks of copied records are neither sealed nor compressed.
func (v *View) Read(ctx context.Context, from stream.Position, floorMs int64, maxRecords, maxBytes int) (r Result, err error) {
	if from = max(from, 1); from <= v.copies.Last.Position {
		if r, err = v.readCopies(ctx, from, floorMs, maxRecords, maxBytes); err != nil || len(r.Blocks) > 0 {
			return r, err
		}
		from, r.SkippedCopies = v.copies.Last.Position+1, true
	}
	if r.Next = from; v.onlyCopies {
		return r, nil
	}
	stored := v.afterCopies(from)
	blocks, next, err := v.group.Machine.ReadContext(ctx, v.id, stored, floorMs, maxRecords, maxBytes)
	if next > stored {
		r.Blocks, r.Next = blocks, next
	}
	return r, err
}

// afterCopies returns the group's position for one that follows the copied records. Records that were put
// after the promotion have only one position, which exceeds both positions of every copy.
func (v *View) afterCopies(p stream.Position) stream.Position { return max(p, v.copies.StoredLast+1) }

// ExpiredBetween is like shardlog.Machine.ExpiredBetween, but leaves copied records to Result.SkippedCopies.
func (v *View) ExpiredBetween(ctx context.Context, from, next stream.Position) (stream.ExpiredRange, error) {
	if v.onlyCopies || next <= v.copies.Last.Position+1 {
		return stream.ExpiredRange{}, nil
	}
	expired, err := v.group.Machine.ExpiredBetween(ctx, v.id, v.afterCopies(from), next)
	if expired.Next != 0 {
		expired.From = from
	}
	return expired, err
}

// SeekTime is like shardlog.Machine.SeekTime.
func (v *View) SeekTime(ctx context.Context, ms int64) (stream.Position, error) {
	if !v.onlyCopies && v.copies.StoredLast == 0 {
		return v.group.Machine.SeekTimeContext(ctx, v.id, ms)
	}
	r, err := v.Read(ctx, 1, ms, 1, 1)
	if len(r.Blocks) > 0 {
		return r.Blocks[0].Header().First, nil
	}
	return r.Next, err
}

// SeekNumber returns the position of the first record whose foreign number is at least the given one, or
// greater if after is set. Records without such a number follow all that have one.
func (v *View) SeekNumber(ctx context.Context, number string, after bool, floorMs int64) (stream.Position, error) {
	hit, err := v.search(ctx, 1, false, floorMs, func(p *mirror.Place) bool {
		order := mirror.CompareNumbers(p.Number, number)
		return p.Number == "" || order > 0 || order == 0 && !after
	})
	if hit.at == 0 {
		return v.copies.Last.Position + 1, err
	}
	return hit.record.Position, nil
}

// Stored returns a position of the group from which it has the records of a read. If the first of them is a
// copy, arrivedMs is its time at the source, and otherwise 0.
func (v *View) Stored(ctx context.Context, from stream.Position, floorMs int64) (at stream.Position, arrivedMs int64, err error) {
	hit, err := v.seek(ctx, from, floorMs)
	switch {
	case hit.at != 0 || err != nil:
		return hit.at, hit.record.ArrivedMs, err
	case v.onlyCopies:
		return stream.MaxPosition, 0, nil
	}
	return v.afterCopies(from), 0, nil
}

// StoredFloorMs returns the floor that shardstate.Visible has replaced, or 0.
func (v *View) StoredFloorMs() int64 {
	if v.copies.StoredLast == 0 {
		return 0
	}
	st, _ := v.group.Machine.Shard(v.id)
	return st.FloorMs
}
