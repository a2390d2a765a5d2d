package repair

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/salvage"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/stream"
)

// This file collects the ranges of records that a repair has found lost, and names them for an operator.

type gap struct {
	group       uint32
	shard       stream.ShardID
	first, last stream.Position
	previous    stream.Position // as in salvage.Block
	records     uint64
}

// gapList joins the consecutive blocks of each shard.
type gapList struct {
	all    []gap
	latest map[stream.ShardID]int
}

// Empty reports whether the list has no gap.
func (g *gapList) Empty() bool { return len(g.all) == 0 }

// Join adds the gaps of another list.
func (g *gapList) Join(other gapList) { g.join(other.all...) }

// Add adds lost blocks of a group.
func (g *gapList) Add(group uint32, blocks ...salvage.Block) {
	for _, b := range blocks {
		one := gap{group: group, shard: b.Shard, first: b.First, last: b.Last, previous: b.Previous}
		if b.Size > 0 {
			one.records = uint64(b.Last - b.First + 1)
		}
		g.join(one)
	}
}

func (g *gapList) join(more ...gap) {
	if g.latest == nil {
		g.latest = map[stream.ShardID]int{}
	}
	for _, next := range more {
		if i, ok := g.latest[next.shard]; ok && g.all[i].group == next.group && (g.all[i].last == next.previous || g.all[i].last+1 == next.first) {
			g.all[i].last, g.all[i].records = next.last, g.all[i].records+next.records
		} else {
			g.latest[next.shard], g.all = len(g.all), append(g.all, next)
		}
	}
}

// gapNamer finds the streams and sequence numbers of gaps.
type gapNamer struct {
	Groups *shardgroup.Service
	Views  *shardview.Service
}

// splitAtMoves removes from a gap the positions at which its shard was in other groups. A segment or an
// object can have records from before a shard left and from after it returned; those between are not lost.
func (n gapNamer) splitAtMoves(g gap) (pieces []gap) {
	sh, ok := n.shardOf(g)
	if !ok || sh.History == nil {
		return []gap{g}
	}
	for first, last := range salvage.RangesIn(sh.History, g.group, g.first, g.last) {
		pieces = append(pieces, gap{group: g.group, shard: g.shard, first: first, last: last})
	}
	if len(pieces) == 0 || pieces[0].first == g.first && pieces[0].last == g.last {
		return []gap{g} // only an undivided gap has a known number of records
	}
	return pieces
}

func (n gapNamer) shardOf(g gap) (*metadata.Shard, bool) {
	if known, ok := n.Groups.Cluster().Metadata().StoredStream(g.shard.Stream); ok {
		return known.Shard(g.shard.Index)
	}
	return nil, false
}

// bounds returns sequence numbers around a gap. A number contains its record's arrival time, which is lost
// too, so the bounds have the least and the greatest time.
func (g gap) bounds(createdSec int64) (first, last string) {
	at := func(p stream.Position) stream.Sequence {
		return stream.Sequence{CreatedSec: createdSec, Shard: g.shard.Index, Position: p}
	}
	return at(g.first).String(), at(g.last).Gap().String()
}

// Describe names gaps for an operator. accepted means that reads pass over them.
func (n gapNamer) Describe(ctx context.Context, list gapList, accepted bool) (described []damage.Gap) {
	ctx, cancel := context.WithTimeout(ctx, neighborTimeout)
	defer cancel()
	for _, g := range list.all {
		d := damage.Gap{Stream: fmt.Sprintf("#%d", g.shard.Stream), Shard: g.shard.Name()}
		if known, ok := n.Groups.Cluster().Metadata().StoredStream(g.shard.Stream); ok {
			d.Stream = known.Name
		}
		var state shardlog.ShardState
		replica := n.Groups.Get(g.group)
		if replica != nil {
			state, _ = replica.Machine.Shard(g.shard)
		}
		addPut := func(part gap) {
			for _, piece := range n.splitAtMoves(part) {
				d.First, d.Last = piece.bounds(state.CreatedSec)
				d.Records = piece.records
				described = append(described, d)
			}
		}
		// rest is the part of the gap that follows the runs so far. Only an undivided gap has a number of records.
		rest, done := g, false
		for run := range state.Mirror.Runs {
			if done || run.Empty() || g.first > run.StoredLast || g.last <= run.StoredAfter {
				continue
			}
			part := g
			if done = min(g.last, state.LastPosition) <= run.StoredLast; !done || g.first <= run.StoredAfter {
				part.records = 0
			}
			if g.first <= run.StoredAfter {
				addPut(gap{group: g.group, shard: g.shard, first: rest.first, last: run.StoredAfter})
			}
			d.First, d.Last = n.copiedBounds(ctx, replica, &state, run, part, accepted)
			d.Records = part.records
			described = append(described, d)
			rest.first, rest.records = run.Last.Position+1, 0
		}
		if !done {
			addPut(rest)
		}
	}
	return described
}
