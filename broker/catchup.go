package broker

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/raftlog"
)

const (
	// catchUpRound is how long a replica may take to get what its leader had when
	// it was asked. One that keeps up takes milliseconds; one that takes longer is
	// behind, and by then its leader has more.
	catchUpRound = 500 * time.Millisecond
	// lostAfter is how long after its start a node waits for a data group that has no
	// leader. One that has lost its majority must not keep the node from serving others.
	lostAfter = time.Minute
)

// CaughtUp returns when what this node missed before its start is here: each replica
// that counts for a majority is as far as its leader was a moment ago. Until then writes
// would have to wait for it if another node went. Once it has returned nil it always
// does: load that comes later makes no node unready.
func (b *Broker) CaughtUp(ctx context.Context) error {
	for !b.alone() && !b.caughtUp.Load() {
		err := b.keepsUp(ctx)
		if err == nil {
			b.caughtUp.Store(true)
			return nil
		}
		select {
		case <-time.After(leaderRetry):
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
	return nil
}

// keepsUp is one round: it asks the leaders how far they are, and waits for that.
func (b *Broker) keepsUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpRound)
	defer cancel()
	told := map[string]NodeStatus{}
	for _, g := range b.replicas() {
		leader := g.LeaderID()
		if leader == b.self() || leader == "" && b.lost(g.ID()) {
			continue
		}
		if leader == "" {
			return fmt.Errorf("group %d has no leader", g.ID())
		}
		if _, asked := told[leader]; !asked {
			s, err := callPeer[NodeStatus](ctx, b, leader, callStatus, nothing{})
			if err != nil {
				return fmt.Errorf("get the log position of the leader of group %d: %w", g.ID(), err)
			}
			told[leader] = s
		}
		lead, _ := told[leader].Group(g.ID())
		if err := b.follow(ctx, g, lead); err != nil {
			return err
		}
	}
	return nil
}

// follow waits until a replica has what its leader had.
func (b *Broker) follow(ctx context.Context, g *raftlog.Group, lead GroupReport) error {
	if lead.State != "leader" {
		return fmt.Errorf("group %d has a new leader", g.ID())
	}
	if !slices.Contains(lead.Members, raftlog.Member{Node: b.self(), Voter: true}) {
		return nil // nobody waits for it
	}
	for {
		applied := g.Applied()
		if applied >= lead.Applied {
			return nil
		}
		select {
		case <-time.After(leaderRetry):
		case <-ctx.Done():
			return fmt.Errorf("group %d is %d entries behind its leader", g.ID(), lead.Applied-applied)
		}
	}
}

// lost tells whether a group without a leader is no longer waited for: it is a data
// group, and this node has served before, or had the time to.
func (b *Broker) lost(group uint32) bool {
	return group != raftlog.MetadataGroup && (b.caughtUp.Load() || b.cfg.elapsed()-b.began >= lostAfter)
}

// replicas are this node's, that of the metadata first.
func (b *Broker) replicas() []*raftlog.Group {
	all := []*raftlog.Group{b.metaGroup()}
	for _, g := range b.groupList() {
		all = append(all, g.raft)
	}
	return all
}
