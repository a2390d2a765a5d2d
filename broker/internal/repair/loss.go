package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/broker/internal/salvage"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/domain/damage"
	"github.com/runnel-io/runnel/stream"
)

func isLost(err error) bool {
	e, ok := errors.AsType[*damage.UnrepairedError](err)
	return ok && e.Lost
}

// outcome collects what one attempt could not repair.
type outcome struct {
	accept *acceptance // may be nil
	lost   gaps
	groups []uint32

	acceptedBefore []stream.StreamID
	passed         gaps // their placeholders are not stored yet
	postponed      bool // some placeholders cannot be stored until another stream's loss is accepted
}

// stored records that the placeholders so far are durable.
func (o *outcome) stored() {
	if len(o.passed.all) > 0 {
		o.accept.accepted.join(o.passed.all...)
	}
	o.passed = gaps{}
}

// postpone records that the placeholders so far were dropped, so their records still cannot be passed.
func (o *outcome) postpone() {
	o.lost.join(o.passed.all...)
	o.passed, o.postponed = gaps{}, o.postponed || len(o.passed.all) > 0
}

func (o *outcome) concern(group uint32) {
	if !slices.Contains(o.groups, group) {
		o.groups = append(o.groups, group)
	}
}

func (o *outcome) accepts(id stream.StreamID) bool {
	return o.accept != nil && (o.accept.stream == id || slices.Contains(o.acceptedBefore, id))
}

// acceptance is an operator's permission to replace a stream's lost records with placeholders.
type acceptance struct {
	stream   stream.StreamID
	accepted gaps
}

type gap struct {
	group       uint32
	shard       stream.ShardID
	first, last stream.Position
	previous    stream.Position // as in salvage.Block
	records     uint64
}

// gaps joins the consecutive blocks of each shard.
type gaps struct {
	all    []gap
	latest map[stream.ShardID]int
}

func (g *gaps) add(group uint32, blocks ...salvage.Block) {
	for _, b := range blocks {
		one := gap{group: group, shard: b.Shard, first: b.First, last: b.Last, previous: b.Previous}
		if b.Size > 0 {
			one.records = uint64(b.Last - b.First + 1)
		}
		g.join(one)
	}
}

func (g *gaps) join(more ...gap) {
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

// splitAtMoves removes from a gap the positions at which its shard was in other groups. A segment or an
// object can have records from before a shard left and from after it returned; those between are not lost.
func (s *Service) splitAtMoves(g gap) (pieces []gap) {
	known, ok := s.cluster.Metadata().StreamByID(g.shard.Stream)
	if !ok {
		return []gap{g}
	}
	sh, ok := known.Shard(g.shard.Index)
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

// describe names gaps for an operator. A sequence number contains its record's arrival time, which is lost
// too, so the bounds have the least and the greatest time.
func (s *Service) describe(all []gap) (described []damage.Gap) {
	var pieces []gap
	for _, g := range all {
		pieces = append(pieces, s.splitAtMoves(g)...)
	}
	for _, g := range pieces {
		name, bound := fmt.Sprintf("#%d", g.shard.Stream), stream.Sequence{Shard: g.shard.Index, Position: g.first}
		if known, ok := s.cluster.Metadata().StreamByID(g.shard.Stream); ok {
			name = known.Name
		}
		if replica := s.cfg.Groups.Get(g.group); replica != nil {
			state, _ := replica.Machine.Shard(g.shard)
			bound.CreatedSec = state.CreatedSec
		}
		first := bound.String()
		bound.Position = g.last
		described = append(described, damage.Gap{Stream: name, Shard: g.shard.Name(), First: first, Last: bound.Gap().String(), Records: g.records})
	}
	return described
}

// callAccept asks a node to pass over the known losses of a stream, and returns them.
var callAccept = cluster.Call[stream.StreamID, []damage.Gap]{Name: "repair.accept", Idempotent: true}

// maxAccepted limits the gaps in one response. The log has all of them.
const maxAccepted = 4096

// AcceptLoss lets readers and backups pass over the records of a stream that are known to be lost. name is
// the stream's full name, as in damage.Gap. Each node first looks for copies once more. AcceptLoss returns the
// gaps that it has closed, even with an error, and may be repeated.
func (s *Service) AcceptLoss(ctx context.Context, name string) (accepted []damage.Gap, err error) {
	if err := s.cluster.ReadBarrier(ctx); err != nil {
		return nil, err
	}
	found, ok := s.cluster.Metadata().Stream(name)
	if !ok {
		return nil, stream.Errorf(stream.CodeNotFound, "stream %s not found", name)
	}
	if err := s.cluster.RequireVersion(ctx, metadata.VersionRepair, "passing over lost records"); err != nil {
		return nil, err
	}
	// One node at a time, so that the others copy its placeholders and every gap is reported once.
	for _, node := range s.nodes() {
		gaps, err := cluster.AtNode(ctx, s.cluster, node.node, callAccept, found.ID)
		if accepted = append(accepted, gaps...); err != nil && node.needed {
			return accepted, stream.Errorf(stream.CodeUnavailable, "node %s must take part, because it may have a copy; start or replace it: %v", node.node, err)
		}
	}
	return accepted, nil
}

func (s *Service) handleAccept(ctx context.Context, id stream.StreamID) ([]damage.Gap, error) {
	if err := s.cluster.ReadBarrier(ctx); err != nil {
		return nil, err
	}
	if err := s.placeholdersAllowed(); err != nil {
		return nil, err
	}
	if err := s.store.Flush(); err != nil { // hidden rows are searched for only in tables
		return nil, err
	}
	accept := &acceptance{stream: id}
	// A placeholder takes its time from the row before it, which may be in another damaged file.
	for open := -1; open != len(s.ledger.All()) && ctx.Err() == nil; {
		entries := s.ledger.All()
		open = len(entries)
		for _, e := range entries {
			if e.Class == ledger.File || e.Class == ledger.Table || e.Class == ledger.Object {
				_ = s.attempt(ctx, e.Subject, accept) // what remains stays in the ledger
			}
		}
	}
	accepted := s.describe(accept.accepted.all)
	for _, g := range accepted {
		s.log.Warn("an operator has accepted the loss of records", "stream", g.Stream, "shard", g.Shard, "first", g.First, "last", g.Last)
	}
	return accepted[:min(len(accepted), maxAccepted)], ctx.Err()
}
