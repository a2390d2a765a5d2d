package broker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

const (
	// mostSkew is how far a leader's clock may be from those of a majority.
	mostSkew = 500 * time.Millisecond
	// clockPatience is how long they may take to tell theirs.
	clockPatience = 500 * time.Millisecond
)

// wall is this node's clock, in milliseconds.
func (b Local) wall(context.Context, nothing) (int64, error) { return b.nowMs(), nil }

// agrees tells whether this node's clock is that of a majority of the group's
// replicas: stamps follow the clock of the leader, and what expires follows them.
// If it is not, another replica is to lead.
func (b *Broker) agrees(ctx context.Context, g *dataGroup) error {
	replicas := b.meta.Topology().Replicas(g.id)
	if b.alone() || len(replicas) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, clockPatience)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	agree := 1 // this node
	var told []string
	for _, node := range replicas {
		if node == b.self() {
			continue
		}
		all.Go(func() {
			off, err := b.skew(ctx, node)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				told = append(told, fmt.Sprintf("cannot read the clock of node %s: %v", node, err))
			case off > mostSkew || off < -mostSkew:
				told = append(told, fmt.Sprintf("the clock of node %s is %v ahead of this one", node, off.Round(time.Millisecond)))
			default:
				if agree++; agree > len(replicas)/2 {
					cancel() // the others may be out of reach
				}
			}
		})
	}
	all.Wait()
	if agree > len(replicas)/2 {
		return nil
	}
	go b.giveAway(g)
	return fmt.Errorf("this node's clock agrees with only %d of %d replicas: %s", agree, len(replicas), strings.Join(told, "; "))
}

// skew is by how much a node's clock is ahead of this one's, the time on the way
// taken in favour of agreement.
func (b *Broker) skew(ctx context.Context, node string) (time.Duration, error) {
	begun := b.cfg.elapsed()
	theirs, err := callPeer[int64](ctx, b, node, callClock, nothing{})
	if err != nil {
		return 0, err
	}
	way := b.cfg.elapsed() - begun
	off := time.UnixMilli(theirs).Add(way / 2).Sub(b.cfg.Now())
	if off > 0 {
		return max(0, off-way/2), nil
	}
	return min(0, off+way/2), nil
}

func (b *Broker) giveAway(g *dataGroup) {
	ctx, cancel := context.WithTimeout(b.ctx, stepPatience)
	defer cancel()
	if err := g.raft.Transfer(ctx, ""); err != nil {
		b.log.Warn("cannot transfer leadership", "group", g.id, "error", err)
	}
}

// Quarantine takes this node's replica of a data group out of service, because its
// data are damaged, if there are others to take over.
func (b *Broker) Quarantine(group uint32, reason error) {
	g := b.group(group)
	if g == nil || b.alone() || voters(g.raft.Members()) < 2 {
		return
	}
	g.raft.Quarantine(reason)
}

// quarantineCall asks for Quarantine.
type quarantineCall struct {
	Group  uint32
	Reason string
}

func (b Local) quarantine(_ context.Context, c quarantineCall) (nothing, error) {
	b.Quarantine(c.Group, stream.Errorf(stream.CodeCorrupt, "%s", c.Reason))
	return nothing{}, nil
}

// compare holds the replicas of each group against each other: at the same entry
// they have the same hash. One that differs from two others is wrong.
func (p *placer) compare(ctx context.Context, s scene) {
	for _, g := range s.all {
		odd, entries := oddOne(g, s.found)
		if odd == "" {
			continue
		}
		reason := fmt.Sprintf("the state of group %d on node %s differs from that of the other replicas after %d entries", g.Group, odd, entries)
		p.b.log.Error("replica has diverged from the others; quarantining it", "group", g.Group, "node", odd, "entries", entries)
		call := quarantineCall{g.Group, reason}
		var err error
		if odd == p.b.self() {
			_, err = p.b.Local().quarantine(ctx, call)
		} else {
			_, err = callPeer[nothing](ctx, p.b, odd, callQuarantine, call)
		}
		if err != nil && ctx.Err() == nil {
			p.b.log.Warn("cannot quarantine a replica; will retry", "group", g.Group, "node", odd, "error", err)
		}
	}
}

// oddOne is the node whose replica alone differs from at least two others that
// agree, "" if there is none.
func oddOne(g placement.Replicas, found map[string]NodeStatus) (node string, entries uint64) {
	hashes := map[uint64]map[uint64][]string{} // by entries and hash
	for _, n := range g.Nodes {
		r, ok := found[n].Group(g.Group)
		if !ok || r.Mark.Entries == 0 || r.Quarantined != "" {
			continue
		}
		if hashes[r.Mark.Entries] == nil {
			hashes[r.Mark.Entries] = map[uint64][]string{}
		}
		hashes[r.Mark.Entries][r.Mark.Hash] = append(hashes[r.Mark.Entries][r.Mark.Hash], n)
	}
	for at, by := range hashes {
		agreed := false
		for _, nodes := range by {
			agreed = agreed || len(nodes) > 1
		}
		for _, nodes := range by {
			if agreed && len(by) == 2 && len(nodes) == 1 {
				return nodes[0], at
			}
		}
	}
	return "", 0
}

// LeadersElsewhere are the other nodes that lead groups which this one has.
func (b *Broker) LeadersElsewhere() []string {
	var nodes []string
	for _, g := range b.raftGroups() {
		if id := g.LeaderID(); id != "" && id != b.self() && !slices.Contains(nodes, id) {
			nodes = append(nodes, id)
		}
	}
	return nodes
}

func (b *Broker) raftGroups() []*raftlog.Group {
	groups := []*raftlog.Group{b.metaGroup()}
	for _, g := range b.groupList() {
		groups = append(groups, g.raft)
	}
	return groups
}

// turnEvery keeps the replicas apart that would all stand for election at once.
const turnEvery = 300 * time.Millisecond

// LeaderGone is told that the process of a node has ended. What it led holds
// elections now: the replicas stand one after the other, and whoever is heard of
// as leader before its turn has come, does not. It returns when all have stood.
func (b *Broker) LeaderGone(ctx context.Context, node string) {
	var all sync.WaitGroup
	defer all.Wait()
	for _, g := range b.raftGroups() {
		if g.LeaderID() != node {
			continue
		}
		turn := 0
		voter := false
		for _, m := range g.Members() {
			if m.Voter && m.Node != node && m.Node < b.self() {
				turn++
			}
			voter = voter || m.Voter && m.Node == b.self()
		}
		if !voter {
			continue
		}
		all.Go(func() {
			wait := time.NewTimer(time.Duration(turn) * turnEvery)
			defer wait.Stop()
			select {
			case <-wait.C:
			case <-ctx.Done():
				return
			case <-b.ctx.Done():
				return
			}
			if g.LeaderID() != node {
				return
			}
			if err := g.Elect(); err != nil {
				b.log.Debug("cannot start an election immediately", "group", g.ID(), "error", err)
			}
		})
	}
}
