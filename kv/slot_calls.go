package kv

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/kv/internal/mover"
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

var errSuperseded = stream.Errorf(stream.CodeFenced, "a later epoch has superseded this move")

func (s *Store) handleMoverCalls() {
	cluster.Handle(s.cluster, mover.CallReport, s.serveReport)
	cluster.Handle(s.cluster, mover.CallSize, s.serveSize)
	cluster.Handle(s.cluster, mover.CallStep, s.serveStep)
	cluster.Handle(s.cluster, mover.CallPage, s.servePage)
	cluster.Handle(s.cluster, mover.CallApplied, s.serveApplied)
}

func (s *Store) serveReport(ctx context.Context, group uint32) (mover.Report, error) {
	return readAt(ctx, s, group, func(_ *replica, from storage.Reader) (mover.Report, error) { return mover.ReadReport(from, group) })
}

func (s *Store) serveSize(ctx context.Context, of slots.Route) (int, error) {
	return readAt(ctx, s, of.Group, func(_ *replica, from storage.Reader) (int, error) { return slots.Size(from, of, mover.MaxSlotBytes) })
}

func (s *Store) serveStep(ctx context.Context, req mover.Step) (slots.Mark, error) {
	r, err := s.replica(req.Group)
	if err != nil {
		return slots.Mark{}, err
	}
	if leads, _ := r.group.Raft.Leadership(); !leads { // a full follower must not answer for the leader's disk
		return slots.Mark{}, cluster.ErrNoLeader
	}
	c := slotCommand{req.Command}
	if err := c.Check(); err != nil {
		return slots.Mark{}, invalid("%v", err)
	}
	if c.Op == slots.Receive || c.Op == slots.Load {
		if full := r.checkRoom(len(c.Rows)); full != nil {
			return slots.Mark{}, full
		}
	}
	if err := r.initRevisions(); err != nil {
		return slots.Mark{}, err
	}
	result, err := r.group.Propose(ctx, c.encode())
	if mark, applied := result.(slots.Mark); applied || err != nil {
		return mark, err
	}
	return slots.Mark{}, errSuperseded
}

func (s *Store) servePage(ctx context.Context, req mover.PageRequest) (slots.Page, error) {
	fenced := func(state rowform.Slot) bool { return state.Phase == rowform.Fenced && state.Epoch == req.Epoch }
	return readSlot(ctx, s, req.Route, fenced, func(_ *replica, from storage.Reader) (slots.Page, error) {
		return slots.ReadPage(from, req.Route, req.Start)
	})
}

// CheckReplicated returns an error unless every replica of a partition applies one of its revisions within
// a moment, so that a recovery from any of them keeps it. It needs format version 6.
func (s *Store) CheckReplicated(ctx context.Context, p Partition, revision uint64) error {
	return s.mover.CheckReplicated(ctx, rowform.SlotOf(p), revision)
}

func (s *Store) serveApplied(_ context.Context, o mover.Opening) (bool, error) {
	if o.Slot >= rowform.Slots || s.table().Group(o.Slot) != o.Group {
		return false, nil
	}
	if r, err := s.replica(o.Group); err == nil {
		state := r.slot(o.Slot)
		if o.Revision > 0 && (state.Phase != rowform.Serving || r.machine.revision.Load() < o.Revision) {
			return false, nil
		}
		return state.Complete() && state.Opened >= o.Epoch, nil
	}
	return !slices.Contains(s.cluster.Topology().Replicas(o.Group), s.cluster.NodeID()), nil
}
