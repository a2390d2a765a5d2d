package operator

import (
	"slices"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

var errRowTooLarge = value.RowTooLarge.Errorf("the row exceeds the limit of %d bytes", value.MaxRowBytes)

// exprList evaluates several expressions on a row.
type exprList []compiled

type compiled struct {
	eval   expr.Func // nil for a plain column, which is copied without a call
	column int
}

func (p *pump) compileList(exprs []*expr.Expr) exprList {
	list := make(exprList, len(exprs))
	for i, e := range exprs {
		if e.Op == expr.OpColumn {
			list[i].column = e.Index
		} else {
			list[i].eval = p.compile(e)
		}
	}
	return list
}

// eval stops at the size limit of a row, so that the limit also bounds keys and intermediate rows.
func (l exprList) eval(row *value.Row, results []value.Value) (err error) {
	size := 0
	for i, c := range l {
		if c.eval == nil {
			results[i] = row.Values[c.column]
		} else if results[i], err = c.eval(row); err != nil {
			clear(results[:i])
			return err
		}
		if size += len(results[i].Text()); size > value.MaxRowBytes {
			clear(results[:i+1])
			return errRowTooLarge
		}
	}
	return nil
}

// compile returns nil for a nil expression.
func (p *pump) compile(e *expr.Expr) expr.Func {
	if e == nil {
		return nil
	}
	return expr.Meter(p.spend).CompileCounting(e, p.graph.losses.Cut)
}

// tuple is a list of expressions with their latest values.
type tuple struct {
	exprs   exprList
	types   []value.Type
	values  []value.Value
	encoded []byte
}

func (p *pump) newTuple(exprs []*expr.Expr) tuple {
	types := lists.Map(exprs, func(e *expr.Expr) value.Type { return e.Type })
	return tuple{exprs: p.compileList(exprs), types: types, values: make([]value.Value, len(exprs))}
}

func (t *tuple) eval(row *value.Row) error { return t.exprs.eval(row, t.values) }

// encode returns the values as a hash key, which is valid until the next call.
func (t *tuple) encode() []byte {
	t.encoded = state.AppendValues(t.encoded[:0], t.values)
	return t.encoded
}

func (t *tuple) hasNull() bool { return slices.ContainsFunc(t.values, value.Value.IsNull) }

// nextValue returns the first value of a hash key, and the rest of the key.
func nextValue(key []byte) (value.Value, []byte) {
	v, rest, err := value.Decode(key)
	if err != nil {
		panic(err)
	}
	return v, rest
}

func indexOfExpr(exprs []*expr.Expr, e *expr.Expr) int {
	return slices.IndexFunc(exprs, func(other *expr.Expr) bool { return expr.Equal(e, other) })
}
