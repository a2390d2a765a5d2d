package operator

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/aggregate"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// groupTable holds the accumulators of several calls for each value of a key.
type groupTable struct {
	key    tuple
	args   tuple // the different arguments of the calls
	calls  []groupCall
	extent aggregate.Extent
	keys   state.Keys
	meter  *state.Meter
}

type groupCall struct {
	aggregate.Accumulator
	arg        int // an index into args, or -1 for COUNT(*)
	otherwise  expr.Func
	definition *aggregate.Call
}

func (c *groupCall) argument(args []value.Value) value.Value {
	if c.arg < 0 {
		return value.OfInt(1)
	}
	return args[c.arg]
}

func (p *pump) newGroupTable(key []*expr.Expr, calls []plan.Call, extent aggregate.Extent, m *state.Meter) groupTable {
	t := groupTable{key: p.newTuple(key), extent: extent, meter: m}
	var args []*expr.Expr
	for i, call := range calls {
		c := groupCall{arg: -1, otherwise: p.compile(call.Default), definition: &calls[i].Call}
		if call.Arg != nil {
			if c.arg = indexOfExpr(args, call.Arg); c.arg < 0 {
				c.arg, args = len(args), append(args, call.Arg)
			}
		}
		t.calls = append(t.calls, c)
	}
	t.args = p.newTuple(args)
	return t
}

// reset drops all groups, and everything else that is charged to the meter.
func (t *groupTable) reset() {
	t.meter.Reset()
	t.keys = state.Keys{}
	for i, c := range t.calls {
		t.calls[i].Accumulator = aggregate.New(*c.definition, t.extent, t.meter)
	}
}

// eval computes the key and arguments of a row, so that a row that fails changes no state.
func (t *groupTable) eval(row *value.Row) error {
	if err := t.key.eval(row); err != nil {
		return err
	}
	return t.args.eval(row)
}

// open returns the group of a key, and creates it if necessary.
func (t *groupTable) open(key []byte) (id int, created bool) {
	if id, created = t.keys.Insert(t.meter, key); created {
		for i := range t.calls {
			t.calls[i].Open(id)
		}
	}
	return id, created
}

func (t *groupTable) close(id int) {
	t.keys.Delete(t.meter, id)
	for i := range t.calls {
		t.calls[i].Close(id)
	}
}

// add adds the current arguments to a group.
func (t *groupTable) add(id int, timeMs int64) {
	for i := range t.calls {
		c := &t.calls[i]
		c.Add(id, timeMs, c.argument(t.args.values))
	}
}

func (t *groupTable) remove(id int, args []value.Value) {
	for i := range t.calls {
		c := &t.calls[i]
		c.Remove(id, c.argument(args))
	}
}

// results writes the value of each call. LAG evaluates its default on the current row.
func (t *groupTable) results(id int, current *value.Row, results []value.Value) error {
	for i := range t.calls {
		c := &t.calls[i]
		v, err := c.Result(id)
		if err == aggregate.ErrOutsideFrame {
			if err = nil; c.otherwise != nil {
				v, err = c.otherwise(current)
			}
		}
		if err != nil {
			clear(results[i:])
			return err
		}
		results[i] = v
	}
	return nil
}

func (t *groupTable) saveCalls(b []byte, id int) []byte {
	for _, c := range t.calls {
		b = c.Save(b, id)
	}
	return b
}

func (t *groupTable) loadCalls(r *state.Reader, id int) {
	for _, c := range t.calls {
		c.Load(r, id)
	}
}

func (t *groupTable) saveGroup(b []byte, id int) []byte {
	return t.saveCalls(state.AppendBytes(b, t.keys.Key(id)), id)
}

func (t *groupTable) loadGroup(r *state.Reader) int {
	id, created := t.open(r.Key(t.key.types))
	r.Require(created)
	t.loadCalls(r, id)
	return id
}

// save appends all groups of a table in which none was closed.
func (t *groupTable) save(b []byte) []byte {
	b = state.AppendInt(b, t.keys.Len())
	for id := range t.keys.Len() {
		b = t.saveGroup(b, id)
	}
	return b
}

func (t *groupTable) load(r *state.Reader) {
	for range r.Count() {
		t.loadGroup(r)
	}
}
