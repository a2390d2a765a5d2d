package repair

import (
	"cmp"
	"context"
	"math/big"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/mirror"
)

// neighborTimeout bounds the reads for one report. A neighbor of a gap may be waiting for repair itself.
const neighborTimeout = 2 * time.Second

// copiedBounds returns sequence numbers around a gap in a run of copied records, as the Kinesis API
// shows them. If a record next to the gap cannot be read, it returns the bound of the whole run on that side.
func (n gapNamer) copiedBounds(ctx context.Context, replica *shardgroup.Group, state *shardlog.ShardState, in shardstate.Run, g gap, accepted bool) (first, last string) {
	view, before, end := n.Views.Of(replica, state), mirror.Place{}, in.Last
	if g.previous != 0 {
		before = view.Before(ctx, in, g.previous, g.previous+1)
	} else if accepted { // until then, a search would run into the damage
		before = view.Before(ctx, in, 1, g.first)
	}
	if after, ok := view.After(ctx, in, g.last); ok {
		end = mirror.Place{Position: after.Previous, Number: addToNumber(after.Number, -1)}
	}
	g.first, g.last = max(before.Position+1, in.First), end.Position
	first, last = g.bounds(state.CreatedSec)
	if sh, ok := n.shardOf(g); ok && before.Position == 0 && in.StoredAfter == 0 {
		first = cmp.Or(sh.OriginStart, first)
	}
	return cmp.Or(addToNumber(before.Number, 1), first), cmp.Or(end.Number, last)
}

// addToNumber returns "" for a record that has no foreign number.
func addToNumber(number string, delta int64) string {
	n, ok := new(big.Int).SetString(number, 10)
	if !ok {
		return ""
	}
	return n.Add(n, big.NewInt(delta)).String()
}
