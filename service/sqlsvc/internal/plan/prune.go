package plan

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
)

// positions maps each former column of a node to its new position. Only the entries of needed
// columns are meaningful.
type positions []int

// followedBy returns p with count more columns, which are now at start.
func (p positions) followedBy(start, count int) positions {
	for i := range count {
		p = append(p, start+i)
	}
	return p
}

func (p positions) apply(e *expr.Expr) *expr.Expr {
	return MapColumns(e, func(column *expr.Expr) *expr.Expr { return expr.Column(p[column.Index], column.Type) })
}

func unmoved(count int) positions { return positions{}.followedBy(0, count) }

func markColumns(needed []bool, exprs ...*expr.Expr) {
	for _, e := range exprs {
		eachColumn(e, func(i int) { needed[i] = true })
	}
}

// keep returns the needed ones of a list of expressions.
func keep(exprs []*expr.Expr, needed []bool) (kept []*expr.Expr, moved positions) {
	for i, e := range exprs {
		moved = append(moved, len(kept))
		if needed[i] {
			kept = append(kept, e)
		}
	}
	return kept, moved
}

// narrow returns a node that emits exactly the needed columns of n. Operators that hold or copy
// whole rows read such a node.
func (s *Script) narrow(n Node, needed []bool) (Node, positions) {
	all := &Project{Input: n}
	for i, t := range n.Types() {
		all.Exprs = append(all.Exprs, expr.Column(i, t))
	}
	return s.prune(all, needed)
}

// prune returns a node that emits at least the needed columns of n.
func (s *Script) prune(n Node, needed []bool) (Node, positions) {
	moved := unmoved(len(needed))
	switch n := n.(type) {
	case *Table, *Values:
	case *Scan:
		for i := range needed {
			if needed[i] && s.Streams[n.Stream].Input {
				s.UsedColumns[i] = true
			}
		}
	case *Project:
		n.Exprs, moved = keep(n.Exprs, needed)
		s.pruneInput(n, nil, s.prune)
		return n.simplify(), moved
	case *Union:
		for i, branch := range n.Branches {
			n.Branches[i], moved = s.narrow(branch, needed)
		}
	case *Join:
		moved = s.pruneJoin(&n.Left, &n.Right, &n.Match, needed)
	case *Lookup:
		if n.Kind != Exists {
			return n, s.pruneJoin(&n.Input, &n.Table, &n.Match, needed)
		}
		width := len(needed) - 1
		moved = s.pruneJoin(&n.Input, &n.Table, &n.Match, needed[:width])[:width]
		moved = moved.followedBy(len(n.Input.Types()), 1)
	case *Aggregate, *Stagger, *TopK, *CountDistinct:
		s.pruneInput(n, nil, s.prune)
	case *Filter, *Distinct:
		moved = s.pruneInput(n, needed, s.prune)
	default: // it emits its input's columns, and perhaps more
		moved = s.pruneInput(n, needed, s.narrow)
		moved = moved.followedBy(len((*n.inputs()[0]).Types()), len(needed)-len(moved))
	}
	return n, moved
}

// pruneInput reduces the only input of n to what n reads, and what it passes on to its parent.
func (s *Script) pruneInput(n Node, passed []bool, reduce func(Node, []bool) (Node, positions)) (moved positions) {
	input, exprs, columns := n.inputs()[0], expressionSlots(n), columnSlots(n)
	needed := make([]bool, len((*input).Types()))
	copy(needed, passed)
	for _, e := range exprs {
		markColumns(needed, *e)
	}
	for _, column := range columns {
		needed[*column] = true
	}
	*input, moved = reduce(*input, needed)
	for _, e := range exprs {
		*e = moved.apply(*e)
	}
	for _, column := range columns {
		*column = moved[*column]
	}
	return moved
}

func (s *Script) pruneJoin(left, right *Node, m *Match, passed []bool) positions {
	width := len((*left).Types())
	needed := make([]bool, width+len((*right).Types()))
	copy(needed, passed)
	markColumns(needed, m.Residual)
	side := func(input *Node, keys []*expr.Expr, needed []bool) (moved positions) {
		markColumns(needed, keys...)
		*input, moved = s.narrow(*input, needed)
		for i, key := range keys {
			keys[i] = moved.apply(key)
		}
		return moved
	}
	moved := side(left, m.LeftKeys, needed[:width])
	offset := len((*left).Types())
	for _, position := range side(right, m.RightKeys, needed[width:]) {
		moved = append(moved, offset+position)
	}
	m.Residual = moved.apply(m.Residual)
	return moved
}

// substitute rewrites an expression over n's output to read n's input.
func (n *Project) substitute(e *expr.Expr) *expr.Expr {
	return MapColumns(e, func(column *expr.Expr) *expr.Expr { return n.Exprs[column.Index] })
}

// simplify merges n with a projection below it, and removes it if it changes nothing.
func (n *Project) simplify() Node {
	if inner, ok := n.Input.(*Project); ok && inner.Time == nil && !n.repeatsWorkOf(inner) {
		for _, e := range expressionSlots(n) {
			*e = inner.substitute(*e)
		}
		n.Input = inner.Input
	}
	isColumn := func(e *expr.Expr, i int) bool { return e.Op == expr.OpColumn && e.Index == i }
	if n.Time == nil && slices.EqualFunc(n.Exprs, unmoved(len(n.Input.Types())), isColumn) {
		return n.Input
	}
	return n
}

// repeatsWorkOf reports whether n reads a computed column of inner more than once.
func (n *Project) repeatsWorkOf(inner *Project) (repeats bool) {
	read := make([]bool, len(inner.Exprs))
	for _, e := range expressionSlots(n) {
		eachColumn(*e, func(i int) {
			repeats = repeats || read[i] && !trivial(inner.Exprs[i])
			read[i] = true
		})
	}
	return repeats
}
