package plan

import "github.com/runnel-io/runnel/service/sqlsvc/internal/expr"

// MapColumns returns e with each column replaced by f's result, which has the same type or is nil
// to keep the column. A nil expression stays nil.
func MapColumns(e *expr.Expr, f func(column *expr.Expr) *expr.Expr) *expr.Expr {
	if e == nil {
		return nil
	}
	return expr.Rewrite(e, func(e *expr.Expr) *expr.Expr {
		if e.Op == expr.OpColumn {
			return f(e)
		}
		return nil
	})
}

// Shift returns e with offset added to the position of each column.
func Shift(e *expr.Expr, offset int) *expr.Expr {
	return MapColumns(e, func(column *expr.Expr) *expr.Expr { return expr.Column(column.Index+offset, column.Type) })
}

// And returns the conjunction of BOOLEAN conditions, or nil if there are none.
func And(conditions ...*expr.Expr) *expr.Expr {
	switch len(conditions) {
	case 0:
		return nil
	case 1:
		return conditions[0]
	}
	e, err := expr.Call("AND", conditions...)
	if err != nil {
		panic(err) // the checker has verified the types
	}
	return e
}

// conjuncts is the inverse of And.
func conjuncts(e *expr.Expr) (conditions []*expr.Expr) {
	if e != nil {
		e.Walk(func(e *expr.Expr) bool {
			if e.Op != "AND" {
				conditions = append(conditions, e)
			}
			return e.Op == "AND"
		})
	}
	return conditions
}

// eachColumn calls visit for each use of a column in e, which may be nil.
func eachColumn(e *expr.Expr, visit func(index int)) {
	if e != nil {
		e.Walk(func(e *expr.Expr) bool {
			if e.Op == expr.OpColumn {
				visit(e.Index)
			}
			return true
		})
	}
}

// trivial reports whether e costs nothing to repeat and cannot fail.
func trivial(e *expr.Expr) bool { return e.Op == expr.OpColumn || e.Op == expr.OpRowTime }
