package fraction

import (
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
)

// expr records the uses inside an expression, which may be nil, and returns the flow of its value.
func (a *analysis) expr(n syntax.Expr, s *scope) *flow {
	f := a.trace(n, s)
	if f == nil || s.repeated == nil || len(syntax.Children(n)) == 0 {
		return f
	}
	shape := a.shape(n)
	if s.repeated[shape] == nil {
		s.repeated[shape] = &flow{double: f.double}
	}
	s.repeated[shape].add(f)
	return s.repeated[shape]
}

func (a *analysis) exprs(s *scope, nodes ...syntax.Expr) *flow {
	return join(lists.Map(nodes, func(n syntax.Expr) *flow { return a.expr(n, s) })...)
}

func (a *analysis) trace(n syntax.Expr, s *scope) *flow {
	children := func() *flow { return a.exprs(s, syntax.Children(n)...) }
	switch n := n.(type) {
	case *syntax.Literal:
		if n.Kind == syntax.DoubleLiteral {
			return &flow{double: true}
		}
		return a.literals[n]
	case *syntax.Parameter:
		if n.Index < len(a.parameters) {
			return a.expr(a.parameters[n.Index], &scope{})
		}
	case *syntax.Ident:
		return a.lookUp("", n.Lower(), s)
	case *syntax.Dereference:
		if relation, ok := n.Base.(*syntax.Ident); ok {
			return join(a.lookUp(relation.Lower(), n.Field.Lower(), s), children())
		}
		return children()
	case *syntax.Query:
		return a.query(n, s).all()
	case *syntax.Unary, *syntax.Row, *syntax.Array, *syntax.Subquery:
		return children()
	case *syntax.Subscript:
		a.expr(n.Index, s).mark(compared)
		return a.expr(n.Base, s)
	case *syntax.Binary:
		return binary(n.Op, children())
	case *syntax.Between, *syntax.In, *syntax.Quantified, *syntax.Bound:
		children().mark(compared)
	case *syntax.IsNull, *syntax.Exists, *syntax.Window, *syntax.SortItem: // either type will do
		children()
	case *syntax.Case:
		a.expr(n.Operand, s).mark(compared)
		return join(append(lists.Map(n.Whens, func(when *syntax.When) *flow {
			a.expr(when.Condition, s).mark(compared)
			return a.expr(when.Result, s)
		}), a.expr(n.Else, s))...)
	case *syntax.Cast:
		a.cast(n.Expr, n.Type, s)
	case *syntax.Call:
		return a.call(n, s)
	default:
		children().mark(visible)
	}
	return nil
}

func binary(operator string, operands *flow) *flow {
	switch operator {
	case "+", "-", "*":
		return compute(operands)
	case "||":
		return operands
	case "/", "%":
		if operands.mark(visible); operands != nil {
			return &flow{double: true}
		}
	default:
		operands.mark(compared)
	}
	return nil
}

func (a *analysis) call(n *syntax.Call, s *scope) *flow {
	if n.Distinct {
		s = s.withRepeats()
	}
	args := lists.Map(n.Args, func(arg syntax.Expr) *flow { return a.expr(arg, s) })
	if a.exprs(s, syntax.Children(n)[len(args):]...); len(args) == 0 {
		return nil
	}
	switch n.Name.String() {
	case "if", "coalesce", "try", "greatest", "least", "min", "max", "abs", "map", "map_from_entries",
		"lag", "lead", "first_value", "last_value", "nth_value", "arbitrary", "any_value":
		return join(args...)
	case "sum", "round", "truncate", "floor", "ceil", "ceiling":
		return compute(args...)
	case "nullif", "element_at":
		join(args[1:]...).mark(compared)
		return args[0]
	case "contains", "array_position", "arrays_overlap":
		join(args...).mark(compared)
	case "from_unixtime_nanos": // it accepts no double
		join(args...).mark(stored)
	default:
		join(args...).mark(visible)
	}
	return nil
}

// cast follows the constructors of nested values, because the fields of one row can become decimals and text.
func (a *analysis) cast(n syntax.Expr, to *syntax.Type, s *scope) {
	if row, ok := n.(*syntax.Row); ok && len(row.Items) == len(to.Args) {
		for i, item := range row.Items {
			a.cast(item, to.Args[i], s)
		}
	} else if array, ok := n.(*syntax.Array); ok && len(to.Args) == 1 {
		for _, item := range array.Items {
			a.cast(item, to.Args[0], s)
		}
	} else if hasDecimal(to) {
		a.expr(n, s).mark(converted)
	} else {
		a.expr(n, s).mark(visible)
	}
}

func hasDecimal(t *syntax.Type) bool {
	return t.Name == "decimal" || slices.ContainsFunc(t.Args, hasDecimal)
}

// shape returns a hash that is equal for expressions that differ only in how they spell or qualify names.
func (a *analysis) shape(n syntax.Node) uint64 {
	if known, ok := a.shapes[n]; ok {
		return known
	}
	label := ""
	switch n := n.(type) {
	case *syntax.Dereference:
		return a.shape(n.Field)
	case *syntax.Ident:
		label = n.Lower()
	case *syntax.Literal:
		label = n.Value
	case *syntax.Binary:
		label = n.Op
	case *syntax.Call:
		label = n.Name.String()
	}
	hash := fnv.New64a()
	fmt.Fprintf(hash, "%T %q %d", n, label, lists.Map(syntax.Children(n), a.shape))
	a.shapes[n] = hash.Sum64()
	return a.shapes[n]
}
