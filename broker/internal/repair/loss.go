package repair

import (
	"context"
	"errors"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/broker/internal/salvage"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/stream"
)

func isLost(err error) bool {
	e, ok := errors.AsType[*damage.UnrepairedError](err)
	return ok && e.Lost
}

// outcome collects what one attempt could not repair.
type outcome struct {
	accept *acceptance // may be nil
	lost   gapList
	groups []uint32

	acceptedBefore []stream.StreamID
	passed         gapList // their placeholders are not stored yet
	postponed      bool    // some placeholders cannot be stored until another stream's loss is accepted
}

// stored records that the placeholders so far are durable.
func (o *outcome) stored() {
	if !o.passed.Empty() {
		o.accept.accepted.Join(o.passed)
	}
	o.passed = gapList{}
}

// postpone records that the placeholders so far were dropped, so their records still cannot be passed.
func (o *outcome) postpone() {
	o.lost.Join(o.passed)
	if !o.passed.Empty() {
		o.accept.postpone(o.passed)
	}
	o.passed, o.postponed = gapList{}, o.postponed || !o.passed.Empty()
}

func (o *outcome) concern(group uint32) {
	if !slices.Contains(o.groups, group) {
		o.groups = append(o.groups, group)
	}
}

// accepts reports whether lost blocks of a stream may be passed over. An acceptance that was postponed covers
// only the records that were lost at its time.
func (o *outcome) accepts(group uint32, id stream.StreamID, lost []salvage.Block) bool {
	isNew := func(b salvage.Block) bool {
		return !o.accept.covers(ledger.Range{Group: group, Shard: b.Shard, First: b.First, Last: b.Last})
	}
	return o.accept != nil && (o.accept.stream == id || slices.Contains(o.acceptedBefore, id) && !slices.ContainsFunc(lost, isNew))
}

// acceptance is an operator's permission to replace a stream's lost records with placeholders.
type acceptance struct {
	stream   stream.StreamID
	accepted gapList
	// postponed is ledger.Entry.AcceptedRanges of the subject that is being repaired.
	postponed []ledger.Range
}

func (a *acceptance) covers(r ledger.Range) bool { return slices.ContainsFunc(a.postponed, r.Within) }

func (a *acceptance) postpone(gaps gapList) {
	for _, g := range gaps.all {
		if r := (ledger.Range{Group: g.group, Shard: g.shard, First: g.first, Last: g.last}); !a.covers(r) {
			a.postponed = append(a.postponed, r)
		}
	}
}

func (s *Service) describe(ctx context.Context, list gapList, accepted bool) []damage.Gap {
	return gapNamer{Groups: s.cfg.Groups, Views: s.cfg.Views}.Describe(ctx, list, accepted)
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
		closed, err := cluster.AtNode(ctx, s.cluster, node.node, callAccept, found.ID)
		if accepted = append(accepted, closed...); err != nil && node.needed {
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
				accept.postponed = slices.Clone(e.AcceptedRanges)
				_ = s.attempt(ctx, e.Subject, accept) // what remains stays in the ledger
				s.ledger.Update(e.Subject, func(e *ledger.Entry) { e.AcceptedRanges = accept.postponed })
			}
		}
	}
	accepted := s.describe(ctx, accept.accepted, true)
	for _, g := range accepted {
		s.log.Warn("an operator has accepted the loss of records", "stream", g.Stream, "shard", g.Shard, "first", g.First, "last", g.Last)
	}
	return accepted[:min(len(accepted), maxAccepted)], ctx.Err()
}
