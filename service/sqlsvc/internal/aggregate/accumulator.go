package aggregate

import (
	"errors"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Accumulator evaluates one call for many groups, which are identified by the ids of a state.Keys.
// Adding or removing a row and reading a result take amortized constant time.
type Accumulator interface {
	// Open starts an empty group. The id is the next unused one, or that of a closed group.
	Open(id int)
	// Close releases a group.
	Close(id int)
	// Add adds the argument of the group's newest row. The accumulator clones what it keeps.
	Add(id int, timeMs int64, v value.Value)
	// Remove removes the group's oldest row, whose argument was v. It requires a Sliding extent.
	Remove(id int, v value.Value)
	// Prefetch brings groups into the processor's cache.
	Prefetch(ids []uint32)
	// Result returns the call's value, a *value.RowError or ErrOutsideFrame.
	Result(id int) (value.Value, error)
	// Save appends the state of a group. With a Sliding extent, it appends only what adding the
	// frame's rows again would not reproduce.
	Save(b []byte, id int) []byte
	// Load reads what Save wrote into an open group. With a Sliding extent, the frame's rows must
	// have been added first.
	Load(r *state.Reader, id int)
}

// Extent says whether rows leave a group.
type Extent uint8

// The extents.
const (
	Growing Extent = iota // rows are only added
	Sliding               // rows are removed in the order in which they were added
)

// ErrOutsideFrame is the result of LAG if the frame does not hold the wanted row.
var ErrOutsideFrame = errors.New("the row is outside the frame")

// New returns an Accumulator for a valid call. It charges its memory to m.
func New(c Call, extent Extent, m *state.Meter) Accumulator {
	if c.Func == ExpAvg {
		return newExpAvg(c, extent, m)
	}
	a := newAccumulator(c, extent, m)
	if c.Distinct && c.Func != Min && c.Func != Max {
		a = &distinct{groups: newGroups[map[string]int64](m), inner: a, arg: c.Arg, extent: extent}
	}
	if extent == Sliding {
		return replayed{a}
	}
	return a
}

func newAccumulator(c Call, extent Extent, m *state.Meter) Accumulator {
	switch c.Func {
	case Count:
		return &count{newGroups[int64](m)}
	case Sum, Avg:
		if c.Arg.Kind.IsFloat() {
			return &floatSum{groups: newGroups[floatTotal](m), call: c}
		}
		return &intSum{groups: newGroups[intTotal](m), call: c}
	case Min, Max:
		return newExtreme(c, extent, m)
	case VarPop, VarSamp, StddevPop, StddevSamp:
		return &variance{groups: newGroups[moments](m), call: c}
	case Any, Every:
		return &quantifier{groups: newGroups[truthCounts](m), every: c.Func == Every}
	}
	return newPositional(c, extent, m)
}

// replayed is an Accumulator whose state depends only on the rows in the frame.
type replayed struct{ Accumulator }

func (replayed) Save(b []byte, _ int) []byte { return b }
func (replayed) Load(*state.Reader, int)     {}

// groups holds one T for each group. The zero T is an empty group.
type groups[T any] struct {
	of    []T
	meter *state.Meter
}

func newGroups[T any](m *state.Meter) groups[T] { return groups[T]{meter: m} }

func (g *groups[T]) Open(id int) {
	g.meter.Charge(state.SlotSize[T]())
	state.Extend(&g.of, id)
}

func (g *groups[T]) Close(id int) {
	g.meter.Refund(state.SlotSize[T]())
	clear(g.of[id : id+1])
}

func (g *groups[T]) Prefetch(ids []uint32) { state.Prefetch(g.of, ids) }

func (c Call) overflow() (value.Value, error) {
	return value.Value{}, value.NumericOverflow.Errorf("the result of %s is out of range", c.Func)
}

func (c Call) floatResult(f float64) (value.Value, error) {
	if !state.Finite(f) {
		return c.overflow()
	}
	return value.OfFloat(f), nil
}
