package aggregate

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// positional is FIRST_VALUE, LAST_VALUE, NTH_VALUE and LAG.
type positional struct {
	groups[candidates]
	call     Call
	extent   Extent
	offset   int64 // of the wanted row from one end of the frame
	fromLast bool
}

type candidates struct {
	values      state.Values // of the rows that are the wanted one or can become it
	count       int64        // of the frame's rows that are not ignored
	lastIgnored bool
}

func newPositional(c Call, extent Extent, m *state.Meter) Accumulator {
	a := &positional{groups: newGroups[candidates](m), call: c, extent: extent}
	switch c.Func {
	case LastValue:
		a.fromLast = true
	case NthValue:
		a.offset, a.fromLast = c.N-1, c.FromLast
	case Lag:
		a.offset, a.fromLast = c.N, true
	}
	return a
}

func (a *positional) ignores(v value.Value) bool { return a.call.IgnoreNulls && v.IsNull() }

func (a *positional) Add(id int, _ int64, v value.Value) {
	c := &a.of[id]
	if c.lastIgnored = a.ignores(v); c.lastIgnored {
		return
	}
	if a.fromLast && c.count > a.offset {
		c.values.Pop(a.meter)
	}
	if c.count++; int64(c.values.Len()) < a.kept(c.count) {
		c.values.Push(a.meter, v)
	}
}

func (a *positional) Remove(id int, v value.Value) {
	if a.ignores(v) {
		return
	}
	c := &a.of[id]
	if c.count--; int64(c.values.Len()) > a.kept(c.count) {
		c.values.Pop(a.meter)
	}
}

// kept returns the number of candidates in a frame of count rows.
func (a *positional) kept(count int64) int64 {
	switch {
	case a.fromLast:
		return min(count-1, a.offset) + 1
	case count <= a.offset:
		return 0
	case a.extent == Sliding:
		return count - a.offset
	}
	return 1
}

func (a *positional) Result(id int) (value.Value, error) {
	c, offset := &a.of[id], a.offset
	if a.call.Func == Lag && c.lastIgnored {
		offset-- // LAG counts from the current row, even if that is ignored
	}
	switch {
	case offset >= c.count && a.call.Func == Lag:
		return value.Value{}, ErrOutsideFrame
	case offset >= c.count, offset < 0:
		return value.Value{}, nil
	case a.fromLast:
		return c.values.At(c.values.Len() - 1 - int(offset)), nil
	}
	return c.values.At(0), nil
}

func (a *positional) Close(id int) {
	a.of[id].values.Clear(a.meter)
	a.groups.Close(id)
}

// Save omits lastIgnored, because the result of LAG is read only directly after an Add.
func (a *positional) Save(b []byte, id int) []byte {
	c := &a.of[id]
	return c.values.AppendRow(state.AppendInt(b, c.count), 0, c.values.Len())
}

func (a *positional) Load(r *state.Reader, id int) {
	c := &a.of[id]
	c.count = r.Tally()
	for range a.kept(c.count) {
		c.values.Push(a.meter, r.Value(a.call.Arg))
	}
}
