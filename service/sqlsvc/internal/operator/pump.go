package operator

import (
	"fmt"
	"hash/fnv"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// pump holds the operators of one query. It is the unit of state that survives a change of code.
type pump struct {
	graph       *Graph
	name        string
	fingerprint uint64
	saved       []stateful // in the order of a snapshot
	meters      []*state.Meter
	cause       cause
	relations   []*relation // the leaves of the lookup that is being built
}

// cause is the row that a pump is processing. It is zero while a window releases its results.
type cause struct {
	row    *value.Row
	stream *stream
}

// port is the output of an operator while the graph is being built.
type port struct {
	pump    *pump
	sink    *sink // where the consumer registers
	clock   *clock
	types   []value.Type
	lineage lineage
}

// base is the part that all operators share.
type base struct {
	pump       *pump
	clock      *clock
	inputTypes []value.Type
	emit       sink
	out        value.Row // the buffer for emitted rows
	meter      state.Meter
}

// attach makes push the consumer of in, and returns the operator's output.
func (b *base) attach(in port, push sink, outputTypes []value.Type) port {
	*in.sink = push
	b.pump, b.clock, b.inputTypes = in.pump, in.clock, in.types
	b.out.Values = make([]value.Value, len(outputTypes))
	b.pump.register(&b.meter)
	return port{pump: in.pump, sink: &b.emit, clock: in.clock, types: outputTypes}
}

// reject sends an input row of the operator to the error stream.
func (b *base) reject(row *value.Row, err error) { b.pump.reject(row, b.inputTypes, err) }

// extend starts an output row with the input row, and returns the columns that remain to be set.
func (b *base) extend(row *value.Row) []value.Value {
	b.out.Time = row.Time
	return b.out.Values[copy(b.out.Values, row.Values):]
}

// build creates the operators of a tree, upstream first.
func (p *pump) build(node plan.Node) port {
	switch n := node.(type) {
	case *plan.Scan:
		return p.newScan(n)
	case *plan.Table:
		return p.newRelation(n, nil)
	case *plan.Values:
		return p.newRelation(n, n.Rows)
	case *plan.Filter:
		return newFilter(p.build(n.Input), n)
	case *plan.Project:
		return newProject(p.build(n.Input), n)
	case *plan.Union:
		return p.newUnion(n)
	case *plan.Aggregate:
		return newTumbling(p.build(n.Input), n)
	case *plan.Stagger:
		return newStagger(p.build(n.Input), n)
	case *plan.Sliding:
		return newSliding(p.build(n.Input), n)
	case *plan.Sort:
		return newSorter(p.build(n.Input), n)
	case *plan.Distinct:
		return newDistinct(p.build(n.Input), n)
	case *plan.Join:
		return p.newJoin(p.align(p.build(n.Left), p.build(n.Right)), n)
	case *plan.Lookup:
		return newLookup(p.build(n.Input), n)
	case *plan.TopK:
		return newTopK(p.build(n.Input), n)
	case *plan.CountDistinct:
		return newCountDistinct(p.build(n.Input), n)
	case *plan.GroupRank:
		return newGroupRank(p.build(n.Input), n)
	case *plan.Forest:
		return newForest(p.build(n.Input), n)
	case *plan.Hotspots:
		return newHotspots(p.build(n.Input), n)
	}
	panic(fmt.Sprintf("operator: unknown plan node %T", node))
}

// dependOn discards the saved state of p whenever that of other, which may be nil, is discarded.
// Windows that were opened by one clock mean nothing to another.
func (p *pump) dependOn(other *pump) {
	if other != nil {
		h := fnv.New64a()
		fmt.Fprintf(h, "%d %d %s", p.fingerprint, other.fingerprint, other.name)
		p.fingerprint = h.Sum64()
	}
}

// keep initializes an operator's state and includes it in snapshots.
func (p *pump) keep(s stateful) {
	s.reset()
	p.saved = append(p.saved, s)
}

func (p *pump) register(m *state.Meter) {
	m.Budget = &p.graph.budget
	p.meters = append(p.meters, m)
}

func (p *pump) stateBytes() (n int64) {
	for _, m := range p.meters {
		n += m.Used()
	}
	return n
}

func (p *pump) newTimer(c *clock, fire func(instant)) *timer {
	p.graph.timers++
	return &timer{clock: c, due: never, rank: p.graph.timers, fire: func(at instant) {
		p.withoutCause(func() { fire(at) })
	}}
}

// withoutCause runs f, whose errors are not the fault of the row that is being processed.
func (p *pump) withoutCause(f func()) {
	current := p.cause
	p.cause = cause{}
	f()
	p.cause = current
}
