package check

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// selectBlock compiles one SELECT to this chain of operators, most of which are optional:
//
//	FROM → WHERE → GROUP BY or STAGGER → HAVING → OVER → select list → DISTINCT → ORDER BY → AS ROWTIME
//
// All expressions are first bound to the rows of FROM, with placeholders for aggregates and windows.
// The stage that computes a placeholder then rewrites the remaining expressions to read its output.
type selectBlock struct {
	*checker
	code  *syntax.Select
	rows  *relation // the chain so far
	named namedWindows

	items    []column
	timeItem int // the index of "AS ROWTIME", or -1
	keys     []*expr.Expr
	having   *expr.Expr
	order    []plan.SortKey

	aggregates   callSet
	windows      []*slidingWindow
	placeholders int
	origins      map[*expr.Expr]origin
}

func (c *checker) selectTerm(s *syntax.Select, orderBy []syntax.OrderKey) *relation {
	named := c.namedWindows(s.Windows)
	return c.selectFrom(c.from(s.From, named), s, named, orderBy)
}

func (c *checker) selectFrom(from *relation, s *syntax.Select, named namedWindows, orderBy []syntax.OrderKey) *relation {
	b := &selectBlock{checker: c, code: s, rows: from, named: named, timeItem: -1, origins: map[*expr.Expr]origin{}}
	if s.Where != nil {
		from.filter(b.scope("WHERE").condition(s.Where))
	}
	b.bindItems()
	b.bindGrouping()
	b.bindOrder(orderBy)
	if b.grouped() {
		b.group()
	}
	b.slide()
	if s.Distinct {
		b.distinct()
	}
	if b.order != nil {
		b.sort(orderBy[0].Expr)
	}
	return b.output()
}

func (b *selectBlock) scope(clause string) scope {
	return scope{checker: b.checker, clause: clause, input: b.rows, block: b}
}

func (b *selectBlock) bindItems() {
	s := b.scope("the select list")
	s.allowAggregates, s.allowWindows = true, true
	for _, item := range b.code.Items {
		if star, ok := item.Expr.(*syntax.Star); ok {
			for _, col := range s.expand(star) {
				b.spend(star, col.value.Size())
				b.items = append(b.items, col)
			}
		} else {
			b.items = append(b.items, b.bindItem(s, item))
		}
		limitColumns(item.Expr, len(b.items))
	}
	if len(b.items) == 0 {
		panic(syntax.Errorf(b.code.Items[0].Expr, "the source has no columns to select"))
	}
}

func (b *selectBlock) bindItem(s scope, item syntax.Item) column {
	col := column{name: defaultName(len(b.items)), value: s.bind(item.Expr), at: item.Expr}
	switch e := item.Expr.(type) {
	case *syntax.Reference:
		_, col.name = s.resolve(e)
	case *syntax.Field:
		col.name = e.Name.Text
	}
	if item.Alias.Text != "" {
		col.name = item.Alias.Text
	}
	if item.Alias.Text == rowTime && !b.rows.finite {
		if b.timeItem >= 0 {
			panic(syntax.Errorf(item.Alias, "only one select item can be AS ROWTIME"))
		}
		requireTimestamp(col)
		b.timeItem = len(b.items)
	}
	return col
}

// key binds a term by which rows are grouped, partitioned or sorted.
func (s scope) key(e syntax.Expr) *expr.Expr { return s.requireComparable(e, s.bind(e)) }

func (s scope) requireComparable(at syntax.Node, e *expr.Expr) *expr.Expr {
	if e.Type.Kind == value.Record {
		panic(syntax.Errorf(at, "%s cannot compare records; name one field", s.clause))
	}
	return e
}

// rewrite applies f to the select list and the sort keys.
func (b *selectBlock) rewrite(f func(*expr.Expr) *expr.Expr) {
	for i := range b.items {
		b.items[i].value = f(b.items[i].value)
	}
	for i := range b.order {
		b.order[i].Expr = f(b.order[i].Expr)
	}
}

// materialize computes the select list and the sort keys, so that the next stage holds only those.
func (b *selectBlock) materialize() {
	var columns []column
	b.rewrite(func(e *expr.Expr) *expr.Expr {
		b.search(b.code, len(columns))
		i := slices.IndexFunc(columns, func(col column) bool { return expr.Equal(col.value, e) })
		if i < 0 {
			i, columns = len(columns), append(columns, column{value: e})
		}
		return expr.Column(i, e.Type)
	})
	b.rows.project(columns)
}

func (b *selectBlock) distinct() {
	b.materialize()
	// ROWTIME does not make rows distinct. It defines the window only if nothing else does.
	keys := slices.DeleteFunc(valuesOf(b.items), func(e *expr.Expr) bool { return b.rows.trendOf(e).isRowTime() })
	bucket, ok := b.rows.bucket(keys...)
	switch {
	case b.rows.finite:
		bucket = plan.Bucket{}
	case ok:
	case len(keys) < len(b.items) || b.grouped():
		bucket, _ = b.rows.bucket(expr.RowTime())
	default:
		panic(syntax.Errorf(b.code, "SELECT DISTINCT on a stream needs a monotonic select item, such as %s", monotonicExample))
	}
	b.rows.node = &plan.Distinct{Input: b.rows.node, Keys: keys, Bucket: bucket}
}

func (b *selectBlock) output() *relation {
	r := b.rows
	*r = relation{node: r.node, trends: r.trends, finite: r.finite} // the names and windows of FROM end here
	node := r.project(b.items)
	if b.timeItem < 0 || r.trends[b.timeItem].isRowTime() {
		return r
	}
	node.Time = node.Exprs[b.timeItem]
	for i, e := range node.Exprs {
		r.trends[i].ofTime = nil
		if expr.Equal(e, node.Time) {
			r.trends[i] = r.trendOf(expr.RowTime())
		}
	}
	return r
}
