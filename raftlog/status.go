package raftlog

import (
	"strings"
)

// GroupStatus is how a group does.
type GroupStatus struct {
	ID          GroupID
	State       string // "leader", "follower", "candidate", "stopped" or "quarantined"
	Leader      string // node that leads, "" if unknown
	Term        uint64
	First, Last uint64 // indexes of the log; 0 if it is empty
	Applied     uint64
	Watermark   uint64 // the index up to which the log is known to have been on disk
	Receiving   bool   // the state of another node is coming in
	Quarantined error  // why the group is out of service; nil if it is not
	Membership  Membership
}

// Status tells how the group does.
func (g *Group) Status() GroupStatus {
	s := GroupStatus{ID: g.id, State: "stopped", Applied: g.Applied(), Leader: g.LeaderID(), Membership: g.Membership(), Receiving: g.receiving.Load() > 0}
	if g.logs != nil {
		s.First, _ = g.logs.FirstIndex()
		s.Last, _ = g.logs.LastIndex()
		s.Watermark, s.Term = g.logs.Watermark(), g.logs.Term()
	}
	if g.raft != nil {
		s.State = strings.ToLower(g.raft.State().String())
		if s.State == "shutdown" {
			s.State = "stopped"
		}
	}
	if p := g.damage.Load(); p != nil {
		s.State, s.Quarantined = "quarantined", *p
	}
	return s
}

// Status tells how the groups that are open do, in no order.
func (h *Host) Status() []GroupStatus {
	groups := h.running()
	all := make([]GroupStatus, len(groups))
	for i, g := range groups {
		all[i] = g.Status()
	}
	return all
}

// Committed returns the index up to which this replica knows its log to be committed.
func (g *Group) Committed() uint64 {
	if r := g.started.Load(); r != nil {
		return r.CommitIndex()
	}
	return 0
}

// CheckLog reads the replica's log and returns the first damage. It quarantines nothing.
func (g *Group) CheckLog() error {
	if err := g.enter(); err != nil {
		return err
	}
	defer g.work.done()
	return g.logs.Verify()
}
