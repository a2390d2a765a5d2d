package raftlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/raft"
)

// Member is a replica of a group. A node that is no voter follows the log
// without counting for its majority.
type Member struct {
	Node  string `json:"Node"`
	Voter bool   `json:"Voter"`
}

// Members are the replicas by the latest configuration in this node's log,
// which need not be committed yet. It is nil before there is one.
func (g *Group) Members() []Member {
	if g.raft == nil {
		return nil
	}
	return membersOf(g.raft.GetConfiguration().Configuration())
}

func membersOf(c raft.Configuration) []Member {
	members := make([]Member, 0, len(c.Servers))
	for _, s := range c.Servers {
		members = append(members, Member{Node: string(s.ID), Voter: s.Suffrage == raft.Voter})
	}
	return members
}

// Membership is who the members are by the entry of the log at Index.
type Membership struct {
	Index   uint64
	Members []Member
}

// Membership is the newest that is committed and applied here; the zero one before
// there is any. It is what a change of members is to be decided by: a later one may
// yet be taken back.
func (g *Group) Membership() Membership {
	if g.fsm == nil {
		return Membership{}
	}
	return *g.fsm.made.Load()
}

// Agreed are the members by a configuration that is committed. This node must lead.
func (g *Group) Agreed(ctx context.Context) ([]Member, error) {
	leads, term := g.Leadership()
	if !leads {
		return nil, cmp.Or(g.refusal(), ErrNotLeader)
	}
	members := g.Members()
	if err := g.enter(); err != nil {
		return nil, err
	}
	if _, err := g.follower.follow(g.barrier()).Wait(ctx); err != nil {
		return nil, err
	}
	if leads, now := g.Leadership(); !leads || now != term {
		return nil, ErrNotLeader
	}
	return members, nil
}

// AddLearner makes a node a member that does not vote. This node must lead. It
// changes nothing if the node is a member already, voting or not. It returns when
// the change is committed; after ctx ends the change may still come, but as any
// other change only while the members are those at index since (Membership.Index):
// else ErrMembersChanged, and nothing is done. 0 stands for whoever they are.
func (g *Group) AddLearner(ctx context.Context, node string, since uint64) error {
	return g.reconfigure(ctx, "add "+node, func() raft.Future {
		return g.raft.AddNonvoter(raft.ServerID(node), raft.ServerAddress(node), since, 0)
	})
}

// Promote makes a member vote. It should have caught up before: until it has, it
// counts for the majority without adding to it.
func (g *Group) Promote(ctx context.Context, node string, since uint64) error {
	return g.reconfigure(ctx, "promote "+node, func() raft.Future {
		return g.raft.AddVoter(raft.ServerID(node), raft.ServerAddress(node), since, 0)
	})
}

// Demote takes a member's vote.
func (g *Group) Demote(ctx context.Context, node string, since uint64) error {
	return g.reconfigure(ctx, "demote "+node, func() raft.Future {
		return g.raft.DemoteVoter(raft.ServerID(node), since, 0)
	})
}

// Remove takes a node out of the group, which may be this one: it then stops
// leading.
func (g *Group) Remove(ctx context.Context, node string, since uint64) error {
	return g.reconfigure(ctx, "remove "+node, func() raft.Future {
		return g.raft.RemoveServer(raft.ServerID(node), since, 0)
	})
}

// Transfer hands leadership to a member that votes, "" for whichever is the
// furthest. It returns when this node no longer leads. A member that did not take
// it must have answered for a while before it is asked again. If it is this node,
// and it leads, there is nothing to do.
func (g *Group) Transfer(ctx context.Context, node string) error {
	if err := g.refusal(); err != nil {
		return err
	}
	if g.raft == nil {
		return ErrStopped
	}
	if node == g.host.cfg.NodeID {
		return g.VerifyLeader(ctx)
	}
	var others []string
	for _, m := range g.Members() {
		if m.Voter && m.Node != g.host.cfg.NodeID {
			others = append(others, m.Node)
		}
	}
	heir, err := g.transport.peers.heir(node, others)
	if err != nil {
		return fmt.Errorf("transfer leadership of group %d: %w", g.id, err)
	}
	reopen := g.handover.Close(ctx, g.follower.busy)
	defer reopen()
	err = g.await(ctx, "transfer leadership to "+heir, func() raft.Future {
		return g.raft.LeadershipTransferToServer(raft.ServerID(heir), raft.ServerAddress(heir))
	})
	if err != nil && !errors.Is(err, ErrNotLeader) {
		g.transport.peers.declined(heir)
	}
	return err
}

// Elect has this replica stand for election now, as if the leader had handed it the
// lead: for when the leader is known to have ended. It is safe at any time, and
// unseats a leader that has not.
func (g *Group) Elect() error {
	if err := g.enter(); err != nil {
		return err
	}
	defer g.work.done()
	if err := g.monitor.mayStand(); err != nil {
		return err
	}
	return g.transport.inbox.elect()
}

// reconfigure waits for a change of members. The library refuses one while
// another is not committed, so there is one at a time.
func (g *Group) reconfigure(ctx context.Context, what string, begin func() raft.Future) error {
	if leads, _ := g.Leadership(); !leads {
		return ErrNotLeader
	}
	return g.await(ctx, what, begin)
}

// await waits for a future that is not in the order of the log.
func (g *Group) await(ctx context.Context, what string, begin func() raft.Future) error {
	if err := g.enter(); err != nil {
		return err
	}
	answer := make(chan error, 1)
	go func() {
		defer g.work.done()
		answer <- ending(begin(), g.gone).Error()
	}()
	select {
	case err := <-answer:
		if errors.Is(err, raft.ErrNotLeader) {
			return ErrNotLeader
		}
		if err != nil && strings.HasPrefix(err.Error(), "configuration changed since ") { // the library has no name for it
			err = fmt.Errorf("%w: %w", ErrMembersChanged, err)
		}
		if err != nil {
			return fmt.Errorf("%s of group %d: %w", what, g.id, err)
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%s of group %d: %w", what, g.id, ctx.Err())
	}
}
