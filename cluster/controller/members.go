package controller

import (
	"context"
	"errors"
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// Actions of a memberCall.
const (
	memberAdd      = "add"
	memberPromote  = "promote"
	memberDemote   = "demote"
	memberRemove   = "remove"
	memberTransfer = "transfer to"
)

// memberCall asks a group's leader to change the membership, provided that it is still the one that
// the decision was based on. Otherwise a late or repeated call could remove members from a group that
// has changed since. A transfer is unconditional.
type memberCall struct {
	Group  uint32 `json:"Group"`
	Action string `json:"Action"`
	Node   string `json:"Node"`
	Since  uint64 `json:"Since"` // log index of the current membership
}

// changeMember sends a membership change to the leader named in the view that it was decided on. The
// local replica cannot be asked: it may have been removed without learning of it, and then hears no
// leader.
func (ctl *Controller) changeMember(ctx context.Context, leader string, c memberCall) error {
	_, err := cluster.AtNode(ctx, ctl.cluster, leader, callMember, c)
	return err
}

func (ctl *Controller) handleChangeMember(ctx context.Context, c memberCall) (cluster.Empty, error) {
	if c.Since == 0 && c.Action != memberTransfer {
		return cluster.Empty{}, stream.Errorf(stream.CodeInvalidArgument, "%s %s in group %d: the request lacks the expected membership index", c.Action, c.Node, c.Group)
	}
	g := ctl.cluster.Raft(c.Group)
	if g == nil {
		return cluster.Empty{}, cluster.ErrNoLeader
	}
	var err error
	switch c.Action {
	case memberAdd:
		err = g.AddLearner(ctx, c.Node, c.Since)
	case memberPromote:
		err = g.Promote(ctx, c.Node, c.Since)
	case memberDemote:
		err = g.Demote(ctx, c.Node, c.Since)
	case memberRemove:
		err = g.Remove(ctx, c.Node, c.Since)
	case memberTransfer:
		err = g.Transfer(ctx, c.Node)
	default:
		return cluster.Empty{}, stream.Errorf(stream.CodeInvalidArgument, "unknown membership action %q", c.Action)
	}
	if errors.Is(err, raftlog.ErrNotLeader) || errors.Is(err, raftlog.ErrMembersChanged) { // no effect; the caller must decide again
		return cluster.Empty{}, stream.Errorf(stream.CodeUnavailable, "%s %s in group %d: %w", c.Action, c.Node, c.Group, err)
	}
	if err != nil {
		return cluster.Empty{}, stream.Errorf(stream.CodeUnknownOutcome, "%s %s in group %d: %w", c.Action, c.Node, c.Group, err)
	}
	return cluster.Empty{}, nil
}

// applyMemberChange attempts a membership change. It always returns true, meaning that the pass found
// work.
func (ctl *Controller) applyMemberChange(ctx context.Context, s clusterView, c memberCall) bool {
	leader, _, ok := s.leaderOf(c.Group)
	if !ok {
		ctl.note("group %d has no leader", c.Group)
		return true
	}
	ctl.note("group %d: %s %s", c.Group, c.Action, c.Node)
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	err := ctl.changeMember(ctx, leader, c)
	ctl.cluster.Store().Pass(fault.Point("place: "+c.Action), c.Group)
	if err != nil && ctx.Err() == nil {
		ctl.log.Warn("cannot change group membership; will retry", "group", c.Group, "action", c.Action, "node", c.Node, "error", err)
	} else if err == nil {
		ctl.log.Info("group membership changed", "group", c.Group, "action", c.Action, "node", c.Node)
	}
	return true
}

// reconcileMetadataMembers keeps every node in the metadata group, and the chosen ones as voters.
func (ctl *Controller) reconcileMetadataMembers(ctx context.Context, s clusterView) bool {
	const meta = raftlog.MetadataGroup
	var current []string
	state := map[string]bool{} // member: does it vote
	now := ctl.cluster.Raft(raftlog.MetadataGroup).Membership()
	for _, m := range now.Members {
		state[m.Node] = m.Voter
		if m.Voter {
			current = append(current, m.Node)
		}
	}
	slices.Sort(current)
	want := placement.Voters(current, s.nodes)
	_, lead, ok := s.leaderOf(meta)
	if !ok {
		return true
	}
	for _, n := range s.topology.Nodes {
		votes, member := state[n.ID]
		wanted := slices.Contains(want, n.ID)
		switch {
		case n.State == metadata.NodeRemoved && member && n.ID != ctl.cluster.NodeID():
			return ctl.applyMemberChange(ctx, s, memberCall{meta, memberRemove, n.ID, now.Index})
		case n.State == metadata.NodeRemoved:
		case !member:
			return ctl.applyMemberChange(ctx, s, memberCall{meta, memberAdd, n.ID, now.Index})
		case wanted && !votes && caughtUp(s.status, meta, n.ID, lead):
			return ctl.applyMemberChange(ctx, s, memberCall{meta, memberPromote, n.ID, now.Index})
		case wanted && !votes:
			ctl.note("node %s is catching up with the metadata", n.ID)
		}
	}
	for _, id := range current {
		others := slices.DeleteFunc(slices.Clone(want), func(w string) bool { return w == id || !state[w] })
		if slices.Contains(want, id) || len(others) < len(want)-1 {
			continue
		}
		if id == ctl.cluster.NodeID() && len(others) == 0 {
			ctl.note("the metadata replica stays on node %s until its replacement has caught up", id)
			return true
		}
		if id == ctl.cluster.NodeID() {
			return ctl.applyMemberChange(ctx, s, memberCall{Group: meta, Action: memberTransfer, Node: s.preferred(others)[0]})
		}
		return ctl.applyMemberChange(ctx, s, memberCall{meta, memberDemote, id, now.Index})
	}
	return len(want) != len(current)
}
