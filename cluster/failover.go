package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/raftlog"
)

// Quarantine takes this node's replica of a data group out of service, because its
// data are damaged, if there are others to take over.
func (c *Cluster) Quarantine(group uint32, reason error) {
	g := c.Replica(group)
	if g == nil || c.Standalone() || voters(g.Raft.Members()) < 2 {
		return
	}
	g.Raft.Quarantine(reason)
}

// LeadersElsewhere are the other nodes that lead groups which this one has.
func (c *Cluster) LeadersElsewhere() []string {
	var nodes []string
	for _, g := range c.raftGroups() {
		if id := g.LeaderID(); id != "" && id != c.NodeID() && !slices.Contains(nodes, id) {
			nodes = append(nodes, id)
		}
	}
	return nodes
}

// electionStagger keeps the replicas apart that would all stand for election at once.
const electionStagger = 300 * time.Millisecond

// LeaderGone is told that the process of a node has ended. What it led holds
// elections now: the replicas stand one after the other, and whoever is heard of
// as leader before its turn has come, does not. It returns when all have stood.
func (c *Cluster) LeaderGone(ctx context.Context, node string) {
	var all sync.WaitGroup
	defer all.Wait()
	for _, g := range c.raftGroups() {
		if g.LeaderID() != node {
			continue
		}
		turn := 0
		voter := false
		for _, m := range g.Members() {
			if m.Voter && m.Node != node && m.Node < c.NodeID() {
				turn++
			}
			voter = voter || m.Voter && m.Node == c.NodeID()
		}
		if !voter {
			continue
		}
		all.Go(func() {
			wait := time.NewTimer(time.Duration(turn) * electionStagger)
			defer wait.Stop()
			select {
			case <-wait.C:
			case <-ctx.Done():
				return
			case <-c.ctx.Done():
				return
			}
			if g.LeaderID() != node {
				return
			}
			if err := g.Elect(); err != nil {
				c.log.Debug("cannot start an election immediately", "group", g.ID(), "error", err)
			}
		})
	}
}

// StepDown hands the leadership of every group that this node leads to another
// replica, as a node does before it stops. It tries until ctx ends, or nobody is
// left who could take it.
func (c *Cluster) StepDown(ctx context.Context) error {
	if c.Standalone() {
		return nil
	}
	groups := c.raftGroups()
	errs := make([]error, len(groups))
	var all sync.WaitGroup
	for i, g := range groups {
		all.Go(func() { errs[i] = c.handOver(ctx, g) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// transferable is what handOver needs of a group.
type transferable interface {
	Leadership() (leads bool, term uint64)
	Members() []raftlog.Member
	Transfer(ctx context.Context, node string) error
}

// handOver returns when another node leads a group, or none can.
func (c *Cluster) handOver(ctx context.Context, g transferable) error {
	for {
		if leads, _ := g.Leadership(); !leads || c.otherVotersExited(ctx, g.Members()) {
			return nil
		}
		err := g.Transfer(ctx, "")
		if err == nil {
			continue
		}
		select {
		case <-time.After(RetryInterval):
		case <-ctx.Done():
			return err
		}
	}
}

// otherVotersExited tells whether no other voter can take a lead: there is none, or the
// processes of all have ended.
func (c *Cluster) otherVotersExited(ctx context.Context, members []raftlog.Member) bool {
	var there atomic.Bool
	var all sync.WaitGroup
	for _, m := range members {
		if m.Voter && m.Node != c.NodeID() {
			all.Go(func() {
				if c.deps.Exited == nil || !c.deps.Exited(ctx, m.Node) {
					there.Store(true)
				}
			})
		}
	}
	all.Wait()
	return !there.Load()
}

func voters(members []raftlog.Member) (n int) {
	for _, m := range members {
		if m.Voter {
			n++
		}
	}
	return n
}
