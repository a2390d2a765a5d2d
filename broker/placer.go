package broker

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/internal/fault"
	"github.com/runnel-io/runnel/internal/planted"
	"github.com/runnel-io/runnel/raftlog"
)

const (
	// placeEvery is how often the leader of the metadata looks whether every
	// replica is where it is to be, and moves on by a step; placeIdle, while there
	// is nothing to do.
	placeEvery = 200 * time.Millisecond
	placeIdle  = time.Second
	// calm is for how long nothing must have been moved before a replica or a
	// leader is moved only to even out the load.
	calm = 5 * time.Second
	// closeBehind is how many entries a replica may be behind and still count as
	// caught up.
	closeBehind = 128
	// stepPatience bounds one step.
	stepPatience = 10 * time.Second
	// stillAfter is how long a replica may stand still behind its leader, which it
	// hears, before it is restarted.
	stillAfter = 30 * time.Second
)

// placer brings members, replicas and leaders to where they are to be. Only the
// leader of the metadata does; what it does next follows from the metadata and
// from what the nodes tell, so that another goes on where it stopped. Every step
// may be repeated.
type placer struct {
	b *Broker

	mu      sync.Mutex
	seen    map[string]time.Time // when each node last answered
	moved   time.Time            // when anything was last moved
	hurry   time.Time            // until then nothing waits for calm
	notes   []string             // of the last pass
	pending []string             // of the pass under way
	still   map[replica]standstill
	held    map[replica]bool // being rebuilt: not to be added before that is done
}

type replica struct {
	node  string
	group uint32
}

// standstill is since when a replica has not advanced.
type standstill struct {
	last  uint64
	since time.Time
}

func newPlacer(b *Broker) *placer { return &placer{b: b} }

// todo is what the last pass found to do, or could not do.
func (p *placer) todo() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.notes)
}

// lostFor is how long a node has not answered.
func (p *placer) lostFor(node string) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at, ok := p.seen[node]; ok {
		return time.Since(at)
	}
	return 0
}

// hold keeps a replica out of its group until release is called.
func (p *placer) hold(r replica) (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held == nil {
		p.held = make(map[replica]bool)
	}
	p.held[r] = true
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.held, r)
	}
}

func (p *placer) isHeld(r replica) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.held[r]
}

func (p *placer) note(format string, args ...any) {
	p.pending = append(p.pending, fmt.Sprintf(format, args...))
}

// keepPlacing works while this node leads the metadata.
func (b *Broker) keepPlacing(ctx context.Context) {
	wait := placeEvery
	for {
		t := b.meta.Topology()
		timer := time.NewTimer(wait)
		select {
		case <-timer.C:
		case <-t.Superseded():
			timer.Stop()
		case <-ctx.Done():
			timer.Stop()
			return
		}
		wait = placeEvery
		if leads, _ := b.metaGroup().Leadership(); !leads || b.metaGroup().Ready(ctx) != nil || !b.founded() {
			b.placer.rest()
			continue
		}
		if !b.placer.pass(ctx) {
			wait = placeIdle
		}
	}
}

// rest forgets what only a leader knows.
func (p *placer) rest() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seen, p.notes, p.still, p.moved = nil, nil, nil, time.Now()
}

// scene is the cluster at one moment.
type scene struct {
	t     *metadata.Topology
	found map[string]NodeStatus
	nodes []placement.Node
	all   []placement.Replicas // of data groups that are ready
}

// pass looks at everything once, does a step for each thing that is not as it is to
// be, and tells whether there was any.
func (p *placer) pass(ctx context.Context) (busy bool) {
	t := p.b.meta.Topology()
	s := scene{t: t, found: p.b.survey(ctx, t)}
	p.look(&s)
	for id := uint32(1); id <= p.b.meta.Founded(); id++ {
		if p.b.meta.Bootstrapped(id) {
			s.all = append(s.all, placement.Replicas{Group: id, Nodes: t.Replicas(id)})
		}
	}
	busy = p.members(ctx, s)
	for i := range s.all {
		busy = p.replicate(ctx, &s, i) || busy
	}
	for _, g := range s.all {
		busy = p.drive(ctx, s, g) || busy
	}
	busy = p.relieve(ctx, s) || busy
	p.drop(ctx, s)
	p.revive(ctx, s)
	p.compare(ctx, s)
	busy = p.settle(ctx, s) || busy
	if !busy {
		busy = p.form(ctx, s) || p.grow(ctx, s)
	}
	p.mu.Lock()
	if busy {
		p.moved = time.Now()
	}
	idle := time.Since(p.moved) >= calm || time.Now().Before(p.hurry)
	p.notes, p.pending = p.pending, nil
	p.mu.Unlock()
	if !busy && idle && t.Formed {
		p.even(ctx, s)
	}
	return busy
}

// look tells in which state each member is.
func (p *placer) look(s *scene) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.seen == nil {
		p.seen = make(map[string]time.Time)
	}
	now := time.Now()
	for _, n := range s.t.Nodes {
		if _, reached := s.found[n.ID]; reached || p.seen[n.ID].IsZero() {
			p.seen[n.ID] = now
		}
		one := placement.Node{ID: n.ID, Zone: n.Zone}
		lost := s.t.ReplaceAfterMs > 0 && now.Sub(p.seen[n.ID]) > time.Duration(s.t.ReplaceAfterMs)*time.Millisecond
		switch {
		case n.State == metadata.NodeRemoved:
			one.State = placement.Removed
		case lost:
			one.State = placement.Lost
		case n.State == metadata.NodeDraining:
			one.State = placement.Draining
		}
		s.nodes = append(s.nodes, one)
	}
}

// do has the leader of a group change its members, and tells that it was tried.
func (p *placer) do(ctx context.Context, s scene, c memberCall) bool {
	leader, _, ok := leadOf(s.found, c.Group)
	if !ok {
		p.note("group %d has no leader", c.Group)
		return true
	}
	p.note("group %d: %s %s", c.Group, c.Action, c.Node)
	ctx, cancel := context.WithTimeout(ctx, stepPatience)
	defer cancel()
	err := p.b.changeMember(ctx, leader, c)
	p.b.deps.Store.Pass(fault.Point("place: "+c.Action), c.Group)
	if err != nil && ctx.Err() == nil {
		p.b.log.Warn("cannot change group membership; will retry", "group", c.Group, "action", c.Action, "node", c.Node, "error", err)
	} else if err == nil {
		p.b.log.Info("group membership changed", "group", c.Group, "action", c.Action, "node", c.Node)
	}
	return true
}

// members keeps the metadata group: every node follows it, some vote.
func (p *placer) members(ctx context.Context, s scene) bool {
	const meta = raftlog.MetadataGroup
	var current []string
	state := map[string]bool{} // member: does it vote
	now := p.b.metaGroup().Membership()
	for _, m := range now.Members {
		state[m.Node] = m.Voter
		if m.Voter {
			current = append(current, m.Node)
		}
	}
	slices.Sort(current)
	want := placement.Voters(current, s.nodes)
	_, lead, ok := leadOf(s.found, meta)
	if !ok {
		return true
	}
	for _, n := range s.t.Nodes {
		votes, member := state[n.ID]
		wanted := slices.Contains(want, n.ID)
		switch {
		case n.State == metadata.NodeRemoved && member && n.ID != p.b.self():
			return p.do(ctx, s, memberCall{meta, memberRemove, n.ID, now.Index})
		case n.State == metadata.NodeRemoved:
		case !member:
			return p.do(ctx, s, memberCall{meta, memberAdd, n.ID, now.Index})
		case wanted && !votes && caughtUp(s.found, meta, n.ID, lead):
			return p.do(ctx, s, memberCall{meta, memberPromote, n.ID, now.Index})
		case wanted && !votes:
			p.note("node %s is catching up with the metadata", n.ID)
		}
	}
	for _, id := range current {
		others := slices.DeleteFunc(slices.Clone(want), func(w string) bool { return w == id || !state[w] })
		if slices.Contains(want, id) || len(others) < len(want)-1 {
			continue
		}
		if id == p.b.self() && len(others) == 0 {
			p.note("the metadata replica stays on node %s until its replacement has caught up", id)
			return true
		}
		if id == p.b.self() {
			return p.do(ctx, s, memberCall{Group: meta, Action: memberTransfer, Node: others[0]})
		}
		return p.do(ctx, s, memberCall{meta, memberDemote, id, now.Index})
	}
	return len(want) != len(current)
}

func caughtUp(found map[string]NodeStatus, group uint32, node string, lead GroupReport) bool {
	g, ok := found[node].Group(group)
	if planted.On(planted.EarlyPromotion) {
		return ok
	}
	return ok && g.Quarantined == "" && g.Last+closeBehind >= lead.Last && g.Applied+closeBehind >= lead.Applied && g.Last > 0
}

// replicate decides anew where a group is to be, if where it is to be is not right.
func (p *placer) replicate(ctx context.Context, s *scene, i int) bool {
	g := s.all[i]
	want, why := placement.Replicate(g, s.all, s.nodes, p.replication(s.t), false)
	if slices.Equal(want, g.Nodes) {
		if why != "" {
			p.note("group %d: %s", g.Group, why)
		}
		return false
	}
	p.note("group %d: %s: target nodes %v", g.Group, why, want)
	return p.place(ctx, s, i, want)
}

// replication is how many replicas a group gets. Before the cluster is formed it
// is not more than there will be nodes.
func (p *placer) replication(t *metadata.Topology) int { return int(t.Replication) }

func (p *placer) place(ctx context.Context, s *scene, i int, want []string) bool {
	g := &s.all[i]
	if _, err := p.b.propose(ctx, &metadata.Place{Group: g.Group, Was: g.Nodes, Nodes: want}); err != nil {
		p.b.log.Warn("cannot place a group; will retry", "group", g.Group, "error", err)
		return true
	}
	p.b.pass(fault.GroupPlaced)
	p.b.log.Info("group placed", "group", g.Group, "from", g.Nodes, "to", want)
	g.Nodes = want
	return true
}

// drive brings a group's replicas to where they are to be, by one step: who is
// missing is added, catches up and votes, before who is too many goes.
func (p *placer) drive(ctx context.Context, s scene, g placement.Replicas) bool {
	leader, lead, ok := leadOf(s.found, g.Group)
	if !ok {
		p.note("group %d has no leader", g.Group)
		return true
	}
	votes := map[string]bool{}
	member := map[string]bool{}
	for _, m := range lead.Members {
		member[m.Node], votes[m.Node] = true, m.Voter
	}
	if p.complete(ctx, s, g, leader) {
		return true
	}
	complete := true
	for _, n := range g.Nodes {
		switch {
		case votes[n]:
			continue
		case p.isHeld(replica{n, g.Group}):
			complete = false
			continue
		case !member[n]:
			return p.do(ctx, s, memberCall{g.Group, memberAdd, n, lead.Since})
		case caughtUp(s.found, g.Group, n, lead):
			return p.do(ctx, s, memberCall{g.Group, memberPromote, n, lead.Since})
		}
		complete = false
		p.note("group %d: node %s is catching up", g.Group, n)
	}
	for _, m := range lead.Members {
		if slices.Contains(g.Nodes, m.Node) || m.Voter && !complete {
			continue
		}
		if m.Node != leader {
			return p.do(ctx, s, memberCall{g.Group, memberRemove, m.Node, lead.Since})
		}
		for _, n := range g.Nodes {
			if n != leader && caughtUp(s.found, g.Group, n, lead) {
				return p.do(ctx, s, memberCall{Group: g.Group, Action: memberTransfer, Node: n})
			}
		}
	}
	return !complete
}

// complete says that a group has voters enough to take shards, once it has.
func (p *placer) complete(ctx context.Context, s scene, g placement.Replicas, leader string) (busy bool) {
	if s.t.Complete(g.Group) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, stepPatience)
	defer cancel()
	members, err := p.b.agreed(ctx, leader, g.Group)
	if err != nil {
		p.note("group %d: cannot get the list of voters from its leader", g.Group)
		return true
	}
	c := &metadata.Complete{Group: g.Group}
	for _, m := range members {
		if m.Voter && slices.Contains(g.Nodes, m.Node) {
			c.Voters = append(c.Voters, m.Node)
		}
	}
	if need := s.t.Enough(); len(c.Voters) < need {
		p.note("group %d cannot host shards yet: %d of %d replicas are voters", g.Group, len(c.Voters), need)
		return false // those that are missing are on their way
	}
	_, err = p.b.propose(ctx, c)
	p.b.pass(fault.GroupCompleted)
	if err != nil {
		p.b.log.Warn("cannot mark a group as fully replicated; will retry", "group", g.Group, "error", err)
		return true
	}
	p.b.log.Info("data group is ready to host shards", "group", g.Group, "voters", c.Voters)
	return true
}

// drop has nodes remove replicas that do not belong to their groups any more.
func (p *placer) drop(ctx context.Context, s scene) {
	for node, status := range s.found {
		for _, g := range status.Groups {
			_, lead, ok := leadOf(s.found, g.ID)
			isMember := slices.ContainsFunc(lead.Members, func(m raftlog.Member) bool { return m.Node == node })
			if g.ID == raftlog.MetadataGroup || !ok || isMember || slices.Contains(p.b.meta.Topology().Replicas(g.ID), node) {
				continue
			}
			p.note("group %d: removing the leftover replica on node %s", g.ID, node)
			if err := p.tell(ctx, node, callDrop, g.ID); err != nil && ctx.Err() == nil {
				p.b.log.Warn("cannot remove a leftover replica; will retry", "group", g.ID, "node", node, "error", err)
			}
			p.b.pass(fault.ReplicaDropped)
		}
	}
}

// tell has a node do something with its replica of a group.
func (p *placer) tell(ctx context.Context, node, name string, group uint32) (err error) {
	ctx, cancel := context.WithTimeout(ctx, stepPatience)
	defer cancel()
	if node != p.b.self() {
		_, err = callPeer[nothing](ctx, p.b, node, name, group)
		return err
	}
	switch name {
	case callDrop:
		_, err = p.b.Local().drop(ctx, group)
	case callRestart:
		_, err = p.b.Local().restart(ctx, group)
	case callRebuild:
		_, err = p.b.Local().rebuild(ctx, group)
	}
	return err
}

// revive restarts replicas that hear their leader and yet do not follow it.
func (p *placer) revive(ctx context.Context, s scene) {
	now := time.Now()
	standing := make(map[replica]standstill)
	for node, status := range s.found {
		if slices.ContainsFunc(status.Groups, func(g GroupReport) bool { return g.Receiving }) {
			continue // its other groups may have to wait for that
		}
		for _, g := range status.Groups {
			leader, lead, ok := leadOf(s.found, g.ID)
			if !ok || node == leader || !lags(g, leader, lead) {
				continue
			}
			at := p.still[replica{node, g.ID}]
			if at.since.IsZero() || at.last != g.Last+g.Applied {
				at = standstill{g.Last + g.Applied, now}
			}
			if now.Sub(at.since) < stillAfter {
				standing[replica{node, g.ID}] = at
				continue
			}
			p.b.log.Warn("replica is stalled; restarting it", "node", node, "group", g.ID, "last", g.Last, "leader has", lead.Last)
			if err := p.tell(ctx, node, callRestart, g.ID); err != nil && ctx.Err() == nil {
				p.b.log.Warn("cannot restart a replica; will retry", "node", node, "group", g.ID, "error", err)
			}
		}
	}
	p.still = standing
}

// lags tells whether a replica hears its leader, could follow it, and is behind: by an
// entry of the log, or by so much of the state that it is not only told later.
func lags(r GroupReport, leader string, lead GroupReport) bool {
	return r.Quarantined == "" && r.Leader == leader && (r.Last < lead.Last || r.Applied+closeBehind < lead.Applied)
}

// form says that the cluster takes records, once it has what it is to begin with.
func (p *placer) form(ctx context.Context, s scene) bool {
	if s.t.Formed {
		return false
	}
	active := 0
	for _, n := range s.nodes {
		if n.State == placement.Active {
			active++
		}
	}
	if active < int(s.t.Expect) || len(s.all) < int(p.b.meta.Founded()) {
		p.note("the cluster is forming: %d of %d nodes have joined", active, s.t.Expect)
		return true
	}
	err := p.b.useNewest(ctx)
	if err == nil {
		_, err = p.b.propose(ctx, &metadata.Formed{})
	}
	p.b.pass(fault.ClusterFormed)
	if err != nil {
		p.b.log.Warn("cannot mark the cluster as formed; will retry", "error", err)
	} else {
		p.b.log.Info("the cluster has formed and is accepting records", "nodes", active, "groups", p.b.meta.Founded())
	}
	return true
}

// grow adds data groups, so that every node has one to lead.
func (p *placer) grow(ctx context.Context, s scene) bool {
	have := int(p.b.meta.Founded())
	if !s.t.Formed || len(s.all) < have {
		return false
	}
	perNode := int(s.t.PerNode)
	active, home := 0, p.leastLoaded(s)
	for _, n := range s.nodes {
		if _, reached := s.found[n.ID]; n.State == placement.Active && reached {
			active++
		}
	}
	if active*perNode <= have || home == "" {
		return false
	}
	next := uint32(have + 1)
	p.note("adding data group %d on node %s", next, home)
	_, err := p.b.propose(ctx, &metadata.Grow{Group: next, Home: home})
	p.b.pass(fault.ClusterGrown)
	if err != nil {
		p.b.log.Warn("cannot add a data group; will retry", "group", next, "error", err)
	}
	return true
}

// even moves one replica or one leader, if that evens out the load.
func (p *placer) even(ctx context.Context, s scene) {
	if group, from, to, ok := placement.Rebalance(s.all, s.nodes); ok {
		i := slices.IndexFunc(s.all, func(r placement.Replicas) bool { return r.Group == group })
		want := append(slices.DeleteFunc(slices.Clone(s.all[i].Nodes), func(n string) bool { return n == from }), to)
		slices.Sort(want)
		p.place(ctx, &s, i, want)
		p.restless()
		return
	}
	leaders := map[uint32]string{}
	for _, g := range s.all {
		if node, _, ok := leadOf(s.found, g.Group); ok {
			leaders[g.Group] = node
		}
	}
	ready := func(group uint32, node string) bool {
		_, lead, ok := leadOf(s.found, group)
		return ok && !s.found[node].Full && caughtUp(s.found, group, node, lead)
	}
	if group, to, ok := placement.Lead(s.all, leaders, s.nodes, ready); ok {
		p.do(ctx, s, memberCall{Group: group, Action: memberTransfer, Node: to})
		p.mu.Lock()
		p.pending = nil
		p.mu.Unlock()
		p.restless()
	}
}

// restless makes the next move for evenness wait.
func (p *placer) restless() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.moved = time.Now()
}
