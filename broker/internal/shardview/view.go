// Package shardview shows a shard's records in one data group as readers must see them. Records that a
// mirror has copied get back the positions and arrival times of their source; all others pass unchanged.
// See docs/internals/design/mirrors.md.
package shardview

import (
	"context"
	"slices"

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
	copies *shardstate.Mirror // may be nil
	last   stream.Position    // of the shard in that state
	// noLaterPuts says that no record which was put follows the last run. It is also set for a prepared shard,
	// which may become a copy during a read.
	noLaterPuts bool
}

// Of returns the view of a shard whose state in g is st.
func (svc *Service) Of(g *shardgroup.Group, st *shardlog.ShardState) View {
	return View{svc, g, st.ID, st.Mirror, st.LastPosition, st.Mirror.Copying() || st.Phase == shardlog.Prepared}
}

// run is a run of copied records in a view.
type run struct {
	*View
	shardstate.Run
}

// Result is the result of a read.
type Result struct {
	Blocks  []stream.Block
	Origins [][]stream.Origin // empty, or an entry for each block
	Next    stream.Position
	// SkippedCopies means that records between the start of the read and Blocks are gone, of which the last
	// was copied or was followed by a run of copies. They have expired, unless View.OnlyLost is true.
	SkippedCopies bool
}

// Read is like shardlog.Machine.Read. Blocks of copied records are neither sealed nor compressed.
func (v *View) Read(ctx context.Context, from stream.Position, floorMs int64, maxRecords, maxBytes int) (r Result, err error) {
	from = max(from, 1)
	next, stored, skipped := from, from, false
	for copies := range v.copies.Runs {
		if next <= copies.Last.Position {
			if r, err = (run{v, copies}).read(ctx, next, stored, floorMs, maxRecords, maxBytes); err != nil || len(r.Blocks) > 0 {
				r.SkippedCopies = r.SkippedCopies || skipped
				return r, err
			}
			next, skipped = copies.Last.Position+1, true
		}
		stored = max(next, copies.StoredLast+1)
	}
	if r = (Result{Next: next, SkippedCopies: skipped}); v.noLaterPuts {
		return r, nil
	}
	blocks, after, err := v.group.Machine.ReadContext(ctx, v.id, stored, floorMs, maxRecords, maxBytes)
	if after <= stored {
		return r, err
	}
	// If the shard has rejoined a mirror since the view's state, the blocks may be copies.
	if v.copies != nil || after > v.last+1 {
		if now, _ := v.group.Machine.Shard(v.id); now.Mirror != nil && now.Mirror.Last != v.copies.Get().Last {
			*v = v.svc.Of(v.group, &now)
			return v.Read(ctx, from, floorMs, maxRecords, maxBytes)
		}
	}
	r.Blocks, r.Next = blocks, after
	return r, err
}

// read returns the first records from a position on, up to the end of the run. Those that were put before the
// run are read from the group's position stored.
func (v run) read(ctx context.Context, from, stored stream.Position, floorMs int64, maxRecords, maxBytes int) (Result, error) {
	blocks, err := v.readPut(ctx, stored, floorMs, maxRecords, maxBytes)
	switch {
	case err != nil:
		return Result{}, err
	case len(blocks) > 0:
		return Result{Blocks: blocks, Next: blocks[len(blocks)-1].Last() + 1}, nil
	}
	return v.readCopies(ctx, from, floorMs, maxRecords, maxBytes)
}

// readPut returns the blocks that precede the run, from a position after the previous run on.
func (v run) readPut(ctx context.Context, stored stream.Position, floorMs int64, maxRecords, maxBytes int) ([]stream.Block, error) {
	if stored > v.StoredAfter {
		return nil, nil
	}
	blocks, _, err := v.group.Machine.ReadContext(ctx, v.id, stored, floorMs, maxRecords, maxBytes)
	return upTo(blocks, v.StoredAfter), err
}

// upTo removes the blocks that are stored after a position.
func upTo(blocks []stream.Block, last stream.Position) []stream.Block {
	if i := slices.IndexFunc(blocks, func(b stream.Block) bool { return b.Last() > last }); i >= 0 {
		return blocks[:i]
	}
	return blocks
}

// ExpiredBetween is like shardlog.Machine.ExpiredBetween, for a read without Result.SkippedCopies.
func (v *View) ExpiredBetween(ctx context.Context, from, next stream.Position) (stream.ExpiredRange, error) {
	stored, isPut := from, !v.noLaterPuts
	for copies := range v.copies.Runs {
		if next <= copies.Last.Position {
			isPut = next <= copies.StoredAfter
			break
		}
		stored = max(stored, copies.StoredLast+1, copies.Last.Position+1)
	}
	if !isPut || next <= stored {
		return stream.ExpiredRange{}, nil
	}
	expired, err := v.group.Machine.ExpiredBetween(ctx, v.id, stored, next)
	if expired.Next != 0 {
		expired.From = from
	}
	return expired, err
}

// SeekTime is like shardlog.Machine.SeekTime.
func (v *View) SeekTime(ctx context.Context, ms int64) (stream.Position, error) {
	if !v.noLaterPuts && v.copies == nil {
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
	if !v.copies.HasCopies() || v.copies.Oldest().StoredAfter != 0 {
		return 1, nil
	}
	oldest := run{v, v.copies.Oldest()}
	hit, err := oldest.search(ctx, 1, false, floorMs, func(p *mirror.Place) bool {
		order := mirror.CompareNumbers(p.Number, number)
		return p.Number == "" || order > 0 || order == 0 && !after
	})
	if hit.at == 0 {
		return oldest.Last.Position + 1, err
	}
	return hit.record.Position, nil
}

// Stored returns a position of the group from which it has the records of a read. If the first of them is a
// copy, arrivedMs is its time at the source, and otherwise 0.
func (v *View) Stored(ctx context.Context, from stream.Position, floorMs int64) (at stream.Position, arrivedMs int64, err error) {
	at = from
	for copies := range v.copies.Runs {
		if in := (run{v, copies}); from <= copies.Last.Position {
			if blocks, err := in.readPut(ctx, at, floorMs, 1, 1); err != nil || len(blocks) > 0 {
				return at, 0, err
			}
			if hit, err := in.seek(ctx, from, floorMs); hit.at != 0 || err != nil {
				return hit.at, hit.record.ArrivedMs, err
			}
		}
		at = max(from, copies.StoredLast+1)
	}
	if v.noLaterPuts {
		return stream.MaxPosition, 0, nil
	}
	return at, 0, nil
}

// StoredFloorMs returns the floor that shardstate.Visible has replaced, or 0.
func (v *View) StoredFloorMs() int64 {
	if !v.copies.HasCopies() {
		return 0
	}
	st, _ := v.group.Machine.Shard(v.id)
	return st.FloorMs
}
