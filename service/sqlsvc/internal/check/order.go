package check

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
)

func (b *selectBlock) bindOrder(keys []syntax.OrderKey) {
	s := b.scope("ORDER BY")
	s.aliases, s.allowAggregates, s.allowWindows = b.code.Items, true, true
	for i, key := range keys {
		limitColumns(key.Expr, i+1)
		e := b.selectedItem(key.Expr)
		if e == nil {
			e = s.bind(key.Expr)
		}
		b.spend(key.Expr, e.Size())
		// Without GROUP BY, the first key defines the window and must stay first.
		if key.NullsHigh && (i > 0 || b.grouped() && b.code.Stagger == nil) {
			b.order = append(b.order, plan.SortKey{Expr: apply(key.Expr, "IS NULL", e), Descending: key.Descending})
		}
		b.order = append(b.order, plan.SortKey{Expr: s.requireComparable(key.Expr, e), Descending: key.Descending})
	}
}

// selectedItem returns the select item that a sort key names by position or alias, or nil.
func (b *selectBlock) selectedItem(key syntax.Expr) (found *expr.Expr) {
	switch key := key.(type) {
	case *syntax.Number:
		return b.items[b.integer("a position in ORDER BY", key, 1, len(b.items))-1].value
	case *syntax.Reference:
		if len(key.Parts) > 1 {
			return nil
		}
		b.search(key, len(b.items))
		name, ok := b.match(key.Parts[0], namesOf(b.items))
		if !ok || name == rowTime {
			return nil
		}
		for _, item := range b.items {
			if item.name != name {
				continue
			}
			if found != nil && !expr.Equal(found, item.value) {
				panic(syntax.Errorf(key, "%s is ambiguous, because several select items have that name", syntax.Quote(name)))
			}
			found = item.value
		}
	}
	return found
}

// sortGroups lets GROUP BY sort each window's results as it emits them, which adds no delay. It
// leaves ORDER BY to a later stage if the first key may span several windows.
func (b *selectBlock) sortGroups(node *plan.Aggregate) {
	if b.order == nil || b.windows != nil {
		return
	}
	first := b.order[0].Expr
	definesWindow := first.Op == expr.OpColumn && len(node.Bucket.ByTime)+len(node.Bucket.ByValue) == 1
	if b.rows.trendOf(first).monotonic() && first.Op != expr.OpRowTime && !definesWindow {
		return
	}
	node.Order, b.order = b.order, nil
	for i, key := range node.Order {
		// HAVING runs later, but must still guard a key such as SUM(a) / SUM(b).
		if b.having != nil && len(key.Expr.Args) > 0 {
			b.spend(b.code.Having, b.having.Size())
			node.Order[i].Expr = choose(b.code.Having, b.having, key.Expr, nil)
		}
	}
}

func (b *selectBlock) sort(first syntax.Node) {
	if b.rows.finite {
		panic(syntax.Errorf(first, "ORDER BY is only supported on streams"))
	}
	b.materialize()
	bucket, ok := b.rows.bucket(b.order[0].Expr)
	if !ok {
		panic(syntax.Errorf(first, "the first key of ORDER BY on a stream must be monotonic, such as %s", monotonicExample))
	}
	b.rows.node = &plan.Sort{Input: b.rows.node, Bucket: bucket, Keys: slices.Clone(b.order)}
	for i, t := range b.rows.trends {
		switch {
		case t.ofTime != nil && bucket.ByTime != nil:
			t.approximate = t.approximate || i != b.order[0].Expr.Index
			b.rows.trends[i] = t.atWindowEnd(first, bucket)
		case i != b.order[0].Expr.Index:
			b.rows.trends[i] = trend{}
		}
	}
	// Bare ROWTIME is the time of the row that is produced, which is now the end of the window.
	for i, item := range b.items {
		if ref, ok := item.at.(*syntax.Reference); ok && len(ref.Parts) == 1 && ref.Parts[0].Text == rowTime {
			b.items[i].value = expr.RowTime()
		}
	}
}
