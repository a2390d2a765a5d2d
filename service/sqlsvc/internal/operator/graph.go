// Package operator runs the plan of a SQL application: windows, joins, sorting and table functions.
//
// Operators push each row depth-first to all its consumers, in buffers that they reuse. They form
// an acyclic graph, so an operator is never called while it is emitting. They read no wall clock,
// and their output depends only on the sequence of input rows.
package operator

import (
	"slices"
	"sync/atomic"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Graph holds the operators of one application. NewGraph and the methods that change a Graph may
// panic with an Abort.
type Graph struct {
	streams []*stream // those of the plan, and then the error stream
	pumps   []*pump
	lookups []*lookup
	clock   clock
	timers  int // the number created

	limits      Limits
	budget      state.Budget
	grownFrom   int64 // the least size of the state since the last Limits.OnGrowth
	left        allowance
	interrupted atomic.Bool
	losses      value.Losses

	// What only rows move, upstream first. See finish.
	drivenClocks []*clock
	valueBuckets []*bucket
}

// sink receives a row, which it must not change or keep.
type sink func(*value.Row)

// stream passes rows to subscribers and pumps.
type stream struct {
	plan.Stream
	writers     []port
	clock       *clock // set once all writers are connected
	readers     []*scan
	prefetchers []func([]value.Row)
	subscribers []*func(value.Row)
}

func (s *stream) push(row *value.Row) {
	for _, subscriber := range s.subscribers {
		(*subscriber)(value.Row{Time: row.Time, Values: row.Values[:len(s.Columns)]})
	}
	for _, reader := range s.readers {
		reader.pump.cause = cause{row: row, stream: s}
		reader.emit(row)
		reader.pump.cause = cause{}
	}
}

// NewGraph returns the operators for a script, with empty windows and an empty reference table.
func NewGraph(script *plan.Script, limits Limits) *Graph {
	g := &Graph{limits: limits.withDefaults(), clock: clock{now: dawn}}
	g.budget = state.Budget{Limit: g.limits.StateBytes, Exceeded: g.stateExceeded}
	for _, s := range script.Streams {
		g.streams = append(g.streams, &stream{Stream: s})
	}
	g.streams = append(g.streams, &stream{Stream: ErrorStream})
	for _, definition := range script.Pumps {
		p, target := &pump{graph: g, name: definition.Name, fingerprint: definition.Fingerprint}, g.streams[definition.Target]
		// Clocks must precede their users in g.pumps, so that they are restored first.
		plan.Walk(definition.Query, func(n plan.Node) {
			if source, ok := n.(*plan.Scan); ok {
				p.dependOn(g.connectWriters(g.streams[source.Stream]).origin)
			}
		})
		g.pumps = append(g.pumps, p)
		target.writers = append(target.writers, newInsert(p.build(definition.Query)))
	}
	for _, s := range g.streams {
		g.connectWriters(s)
	}
	return g
}

// connectWriters connects a stream to its writers, which must all be built, and returns its clock.
func (g *Graph) connectWriters(s *stream) *clock {
	if s.clock != nil {
		return s.clock
	}
	s.clock = &g.clock
	if !shareClock(s.writers) {
		// The rows that wait for the slowest writer belong to no pump of the script.
		owner := &pump{graph: g, name: s.Name}
		for _, writer := range s.writers {
			owner.dependOn(writer.pump)
		}
		g.pumps = append(g.pumps, owner)
		s.writers = owner.align(s.writers...)
	}
	for _, writer := range s.writers {
		*writer.sink, s.clock = s.push, writer.clock
	}
	return s.clock
}

// Subscribe calls f for each row of a stream until cancel is called.
func (g *Graph) Subscribe(name string, f func(value.Row)) (cancel func(), ok bool) {
	i := slices.IndexFunc(g.streams, func(s *stream) bool { return s.Name == name })
	if i < 0 {
		return nil, false
	}
	s := g.streams[i]
	s.subscribers = append(s.subscribers, &f)
	return func() {
		// The copy lets a subscriber cancel while the stream iterates.
		s.subscribers = slices.DeleteFunc(slices.Clone(s.subscribers), func(other *func(value.Row)) bool { return other == &f })
	}, true
}

// Push processes rows of an input stream. Their times must ascend from Now to at most MaxTimeMs.
func (g *Graph) Push(input int, rows []value.Row) {
	s := g.streams[input]
	for i := range rows {
		if rows[i].Time > g.clock.now {
			g.Advance(rows[i].Time)
		}
		if i%prefetchRows == 0 && i+1 < len(rows) {
			for _, prefetch := range s.prefetchers {
				prefetch(rows[i:min(i+prefetchRows, len(rows))])
			}
		}
		g.renew()
		s.push(&rows[i])
	}
}

// Advance closes the windows that no row at or after bound can enter.
func (g *Graph) Advance(bound int64) {
	if bound = min(max(bound, dawn), dusk); bound == dusk {
		g.finish()
	}
	for g.renew(); g.clock.fireNext(bound); {
		g.renew()
	}
}

// Now returns the highest time of a row or bound so far.
func (g *Graph) Now() int64 { return g.clock.now }

// NextTimer returns the lowest bound at which Advance has work to do.
func (g *Graph) NextTimer() (bound int64, ok bool) {
	if len(g.clock.timers) == 0 {
		return 0, false
	}
	return g.clock.timers[0].due.bound(), true
}

// SetTable replaces the reference table.
func (g *Graph) SetTable(rows [][]value.Value) {
	for _, l := range g.lookups {
		l.index(rows)
	}
}

// StateBytes returns the approximate memory of the operators' state.
func (g *Graph) StateBytes() int64 { return g.budget.Used }

// TakeLosses returns the values that expressions have cut since the last call.
func (g *Graph) TakeLosses() value.Losses { return g.losses.Take() }

// Interrupt makes the Graph abort at its next row. It is safe for concurrent use.
func (g *Graph) Interrupt() { g.interrupted.Store(true) }
