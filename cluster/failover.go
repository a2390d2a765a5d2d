package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
)

// Quarantine stops this node's replica of a data group from voting and serving because it is corrupt.
// It does nothing if no other voter could take over.
func (c *Cluster) Quarantine(group uint32, reason error) {
	g := c.Replica(group)
	if g == nil || c.Standalone() || voters(g.Raft.Members()) < 2 {
		return
	}
	g.Raft.Quarantine(reason)
}

// LeadersElsewhere returns the other nodes that lead groups of which this node has a replica.
func (c *Cluster) LeadersElsewhere() []string {
	var nodes []string
	for _, g := range c.raftGroups() {
		if id := g.LeaderID(); id != "" && id != c.NodeID() && !slices.Contains(nodes, id) {
			nodes = append(nodes, id)
		}
	}
	return nodes
}

// electionStagger separates the candidacies of replicas, to avoid split votes.
const electionStagger = 300 * time.Millisecond

// LeaderGone starts elections in the groups led by a node whose process has exited. Voters stand in
// the order of their IDs, and one that learns of a new leader first does not stand. It returns when
// this node has had its turn in every group.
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

// StepDown transfers the leadership of every group that this node leads, in preparation for shutdown.
// It retries until ctx ends or no other voter is left. Calls stop waiting for elections, which would
// delay the shutdown.
func (c *Cluster) StepDown(ctx context.Context) error {
	if c.Standalone() {
		return nil
	}
	c.steppedDown.Store(new(time.Now()))
	groups := c.raftGroups()
	errs := make([]error, len(groups))
	var all sync.WaitGroup
	for i, g := range groups {
		all.Go(func() { errs[i] = c.handOver(ctx, g) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// transferable is the part of a Raft group that handOver uses.
type transferable interface {
	Leadership() (leads bool, term uint64)
	Members() []raftlog.Member
	Transfer(ctx context.Context, node string) error
}

// handOver returns once another node leads the group, or none can.
func (c *Cluster) handOver(ctx context.Context, g transferable) error {
	for {
		if leads, _ := g.Leadership(); !leads || c.otherVotersExited(ctx, g.Members()) {
			return nil
		}
		err := c.transferAway(ctx, g)
		if err == nil {
			continue
		}
		if !retry.Sleep(ctx, RetryInterval) {
			return err
		}
	}
}

// otherVotersExited reports whether no other voter can take over, because there is none or all their
// processes have exited.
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
