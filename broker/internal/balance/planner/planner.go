// Package planner decides which shards, leaders and replicas to move so that every node carries its
// share of the load. It is pure: equal inputs give equal plans, and it remembers nothing between them.
//
// The controller makes the numbers of replicas and leaders proportional to the nodes' weights. The
// planner starts from the layout that the controller will reach, and makes only moves that the
// controller has no reason to reverse. docs/internals/design/balancing.md explains the rules.
package planner

import (
	"github.com/runnel-io/runnel/broker/placement/layout"
	"github.com/runnel-io/runnel/stream"
)

// Loads and counts are compared with a fair share, which is proportional to the weight.
const (
	// Moves begin above overloaded or below underloaded, and end when the difference between two nodes is
	// within closeEnough. The band in between is the hysteresis.
	overloaded, underloaded = 1.15, 0.75
	closeEnough             = 0.10
	// A cluster is called balanced only while all its nodes are within these bounds.
	mostBalanced, leastBalanced = 1.25, 0.5

	// maxSteps limits how far ahead a plan predicts the controller.
	maxSteps = 32
)

// Shard is an open shard.
type Shard struct {
	ID    stream.ShardID
	Group uint32
	// Load is the cost per second of its puts in each sample, newest first; see Cost.
	Load Series
	// Volume is the cost of its puts over about the last day.
	Volume float64
	// Pinned is set if its history has too many pieces for another move.
	Pinned bool
}

// Input is the state of a cluster.
type Input struct {
	Layout *layout.Layout
	Shards []Shard // by ID
	// Samples is how many entries of each Shard.Load have been measured.
	Samples int
	// BeforeMove is how many of the samples, the oldest ones, began before the last move ended.
	BeforeMove int
	// Intermittent is set if the samples are long ones, because the traffic has pauses. Plans do not
	// wait for more of those.
	Intermittent bool
	// KeepLeaders and KeepReplicas rule out moving leaders for load, and replicas for space.
	KeepLeaders, KeepReplicas bool
}

// ShardMove moves a shard to another group.
type ShardMove struct {
	Shard    stream.ShardID
	From, To uint32
}

// Obstacle is why a cluster stays uneven although no move is left.
type Obstacle int

// The obstacles.
const (
	None Obstacle = iota
	TooFewSamples
	HotShard    // one shard is more than a node's share
	PieceLimit  // the shards that would help are pinned
	Indivisible // the busy shards are too few, or their load is too unsteady
	NoGroup     // a node cannot get a group to lead
	NoSpace     // no replica fits elsewhere
	Bursts      // the traffic is uneven, but has not lasted or recurred enough for a move
)

// Plan lists moves in the order in which they are made. Each list assumes the earlier ones.
type Plan struct {
	// Expected is what the controller will do by itself.
	Expected []layout.Step
	// Steps are one move of a replica for space, or one transfer or swap of leaders for load.
	Steps  []layout.Step
	Shards []ShardMove
	// Hot are the shards that overload any node that leads them, hottest first.
	Hot []stream.ShardID
	// Obstacle is about the state after the moves, and Node is the node that it concerns most.
	Obstacle Obstacle
	Node     string
	// Busiest is set if there is no obstacle and no lasting load, but this node's shards had more than its
	// share of the last day's load.
	Busiest string
}

// Make returns the plan for a cluster.
func Make(in Input) Plan {
	var p Plan
	l := p.predict(in.Layout)
	if len(p.Expected) == maxSteps {
		return p
	}
	settled := len(p.Expected) == 0 && l.Copying == ""
	if group, from, to, ok := l.Sizes.Relieve(l.Groups, l.Nodes); ok && settled && !in.KeepReplicas {
		p.Steps = []layout.Step{{Replica: true, Group: group, From: from, To: to}}
		return p
	}
	m := newModel(in, l)
	if m.measuring || len(m.nodes) == 0 {
		p.Obstacle = TooFewSamples
		return p
	}
	if m.busy() && settled && !in.KeepLeaders {
		p.Steps = m.moveLeaders()
	}
	m.rankShards()
	m.even(m.nodes)
	for _, n := range m.nodes {
		m.even(n.split())
	}
	for _, s := range m.shards {
		if s.in.id != s.Group {
			p.Shards = append(p.Shards, ShardMove{s.ID, s.Group, s.in.id})
		}
	}
	p.Hot = m.hotShards()
	p.Obstacle, p.Node = m.obstacle(len(p.Hot) > 0)
	if p.Obstacle == None && len(p.Steps)+len(p.Shards) == 0 {
		p.Obstacle, p.Node = m.confirm(in)
		if p.Obstacle == None && !m.busy() {
			p.Busiest = m.busiestByVolume()
		}
	}
	return p
}

// predict fills in Expected, and returns the layout for which shards should be placed. That leaves out
// slow steps, for which shards do not wait.
func (p *Plan) predict(l *layout.Layout) *layout.Layout {
	for len(p.Expected) < maxSteps {
		step, ok := l.NextReplica()
		if !ok || l.Slow(step) {
			if step, ok = l.NextLeader(nil); !ok {
				break
			}
		}
		p.Expected, l = append(p.Expected, step), l.After(step)
	}
	for later := l; len(p.Expected) < maxSteps-1; {
		step, ok := later.NextReplica()
		if !ok {
			break
		}
		p.Expected, later = append(p.Expected, step), later.After(step)
	}
	return l
}

// even moves shards between bins, which are all nodes or the groups of one node.
func (m *model) even(bins []*bin) {
	if len(bins) < 2 {
		return
	}
	if m.busy() {
		m.evenLoad(bins)
	}
	m.evenCounts(bins)
}
