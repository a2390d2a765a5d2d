package aggregate

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// count is COUNT.
type count struct{ groups[int64] }

func (a *count) Add(id int, _ int64, v value.Value) {
	if !v.IsNull() {
		a.of[id]++
	}
}

func (a *count) Remove(id int, v value.Value) {
	if !v.IsNull() {
		a.of[id]--
	}
}

func (a *count) Result(id int) (value.Value, error) { return value.OfInt(a.of[id]), nil }
func (a *count) Save(b []byte, id int) []byte       { return state.AppendInt(b, a.of[id]) }
func (a *count) Load(r *state.Reader, id int)       { a.of[id] = r.Tally() }

// quantifier is ANY and EVERY.
type quantifier struct {
	groups[truthCounts]
	every bool
}

type truthCounts struct{ trues, falses int64 }

func (c *truthCounts) add(v value.Value, n int64) {
	if v.Bool() {
		c.trues += n
	} else if !v.IsNull() {
		c.falses += n
	}
}

func (a *quantifier) Add(id int, _ int64, v value.Value) { a.of[id].add(v, 1) }
func (a *quantifier) Remove(id int, v value.Value)       { a.of[id].add(v, -1) }

func (a *quantifier) Result(id int) (value.Value, error) {
	switch c := a.of[id]; {
	case c == truthCounts{}:
		return value.Value{}, nil
	case a.every:
		return value.OfBool(c.falses == 0), nil
	default:
		return value.OfBool(c.trues > 0), nil
	}
}

func (a *quantifier) Save(b []byte, id int) []byte {
	return state.AppendInt(state.AppendInt(b, a.of[id].trues), a.of[id].falses)
}

func (a *quantifier) Load(r *state.Reader, id int) {
	a.of[id] = truthCounts{trues: r.Tally(), falses: r.Tally()}
}
