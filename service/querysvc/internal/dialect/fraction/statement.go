package fraction

import (
	"regexp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
)

func (a *analysis) statement(n syntax.Node, target []Column) {
	s := &scope{}
	switch n := n.(type) {
	case *syntax.Query:
		a.store(a.query(n, s), target, nil)
	case *syntax.Insert:
		a.store(a.query(n.Query, s), target, n.Columns)
	case *syntax.Update:
		for _, set := range n.Set {
			a.store(a.tuple(s, set.Value), target, []*syntax.Ident{set.Name})
		}
		a.expr(n.Where, s)
	case *syntax.Merge:
		s = &scope{fields: a.relation(n.Source, s)}
		a.expr(n.On, s)
		for _, when := range n.Cases {
			a.expr(when.Condition, s)
			a.store(a.tuple(s, when.Values...), target, when.Columns)
		}
	default:
		a.expr(n, s).mark(visible)
	}
}

// decimalType matches a type that is or contains a decimal, but not a field of that name.
var decimalType = regexp.MustCompile(`(?i)\bdecimal\s*($|[(,>])`)

// store records that values are written to the named columns, or to all. Without a target, they are a query's result.
func (a *analysis) store(values row, target []Column, names []*syntax.Ident) {
	if len(target) == 0 || !a.step(len(target)*(1+len(names))) {
		values.all().mark(visible)
		return
	}
	if names != nil {
		target = lists.Map(names, func(name *syntax.Ident) Column {
			if at := slices.IndexFunc(target, func(c Column) bool { return strings.EqualFold(c.Name, name.Value) }); at >= 0 {
				return target[at]
			}
			return Column{}
		})
	}
	for i, value := range values.spread(len(target)) {
		if value.flow != nil && decimalType.MatchString(target[i].Type) {
			value.flow.mark(stored)
		} else {
			value.flow.mark(visible)
		}
	}
}

func (a *analysis) tuple(s *scope, items ...syntax.Expr) row {
	return lists.Map(items, func(n syntax.Expr) field { return field{flow: a.expr(n, s)} })
}

func (a *analysis) query(n *syntax.Query, outer *scope) row {
	s := &scope{outer: outer, with: map[string]row{}}
	for _, item := range n.With {
		columns := a.query(item.Query, s).rename(item.Columns)
		if n.Recursive { // its uses of its own columns were not followed
			columns.all().mark(visible)
		}
		s.with[item.Name.Lower()] = columns
	}
	if body, ok := n.Body.(*syntax.Select); ok {
		return a.selectQuery(body, n.OrderBy, s)
	}
	columns := a.relation(n.Body, s)
	for _, item := range n.OrderBy {
		a.expr(item, &scope{outer: s, fields: columns})
	}
	return columns
}

func (a *analysis) selectQuery(n *syntax.Select, order []*syntax.SortItem, outer *scope) (columns row) {
	from := a.relation(n.From, outer)
	s := &scope{outer: outer, fields: slices.DeleteFunc(slices.Clone(from), func(f field) bool { return f.flow == nil })}
	if a.expr(n.Where, s); n.Distinct || n.GroupBy != nil {
		s = s.withRepeats()
	}
	if n.GroupBy != nil {
		for _, element := range n.GroupBy.Elements {
			a.exprs(s, syntax.Children(element)...)
		}
	}
	a.expr(n.Having, s)
	for _, window := range n.Windows {
		a.expr(window, s)
	}
	for _, item := range n.Items {
		if item.Star {
			columns = append(columns, a.star(item.Expr, from, s).rename(item.Columns)...)
		} else {
			columns = append(columns, field{name: outputName(item), flow: a.expr(item.Expr, s)})
		}
	}
	for _, item := range order {
		a.expr(item, &scope{outer: s, fields: columns, repeated: s.repeated})
	}
	return columns
}

func outputName(item *syntax.SelectItem) string {
	if item.Alias != nil {
		return item.Alias.Lower()
	}
	switch n := item.Expr.(type) {
	case *syntax.Ident:
		return n.Lower()
	case *syntax.Dereference:
		return n.Field.Lower()
	}
	return ""
}

// star returns the columns of *, relation.* or row.*.
func (a *analysis) star(of syntax.Expr, from row, s *scope) row {
	if of == nil {
		return a.clone(from)
	}
	unplaced := a.expr(of, s)
	if name, ok := of.(*syntax.Ident); ok {
		relation := name.Lower()
		own := func(r row) row {
			return slices.DeleteFunc(a.clone(r), func(f field) bool { return f.relation != relation })
		}
		if columns := own(from); len(columns) > 0 {
			return columns
		}
		for ; s != nil && a.step(1); s = s.outer {
			unplaced = join(unplaced, own(s.fields).all())
		}
	}
	return row{{several: true, flow: unplaced}}
}

// relation returns the columns of an item of FROM or of a query's body. The caller may change them.
func (a *analysis) relation(n syntax.Node, s *scope) row {
	switch n := n.(type) {
	case nil:
		return nil
	case *syntax.Query:
		return a.query(n, s)
	case *syntax.Derived:
		return qualify(a.query(n.Query, s), "")
	case *syntax.Select:
		return a.selectQuery(n, nil, s)
	case *syntax.Values:
		return a.values(n, s)
	case *syntax.SetOperation:
		left, right := a.relation(n.Left, s), a.relation(n.Right, s)
		if n.Corresponding {
			return row{{several: true, flow: join(left.all(), right.all())}}
		}
		return a.union(left, right)
	case *syntax.Table:
		return a.table(n, s)
	case *syntax.Aliased:
		return a.aliased(n, s)
	case *syntax.Sample:
		return a.relation(n.Relation, s)
	case *syntax.Join:
		return a.joinRelations(n, s)
	case *syntax.Unnest:
		columns := lists.Map(n.Args, func(arg syntax.Expr) field { return field{several: true, flow: a.expr(arg, s)} })
		if n.Ordinality {
			columns = append(columns, field{})
		}
		return columns
	case *syntax.Generic:
		rest := n.Children
		if n.Kind == syntax.MatchRecognize {
			a.relation(rest[0], s).all().mark(visible)
			rest = rest[1:]
		}
		a.exprs(s, rest...).mark(visible)
	}
	return row{{several: true}}
}

func (a *analysis) aliased(n *syntax.Aliased, s *scope) row {
	columns := a.relation(n.Relation, s)
	if _, ok := n.Relation.(*syntax.Unnest); ok && len(columns) == len(n.Columns) { // each argument gives one column
		for i := range columns {
			columns[i].several = false
		}
	}
	return qualify(columns.rename(n.Columns), n.Alias.Lower())
}

func qualify(r row, relation string) row {
	for i := range r {
		r[i].relation = relation
	}
	return r
}

func (a *analysis) table(n *syntax.Table, s *scope) row {
	name := n.Name.Parts[len(n.Name.Parts)-1].Lower()
	for ; s != nil && len(n.Name.Parts) == 1 && a.step(1); s = s.outer {
		if columns, ok := s.with[name]; ok {
			return qualify(a.clone(columns), name)
		}
	}
	return row{{relation: name, several: true}}
}

func (a *analysis) joinRelations(n *syntax.Join, s *scope) row {
	left := a.relation(n.Left, s)
	both := &scope{outer: s, fields: append(left, a.relation(n.Right, &scope{outer: s, fields: left})...)}
	if a.expr(n.On, both); n.Using == nil {
		return both.fields
	}
	var keys row // USING puts them first
	for _, name := range n.Using {
		key := field{name: name.Lower(), flow: a.lookUp("", name.Lower(), &scope{fields: both.fields})}
		if key.flow.mark(compared); !a.step(len(both.fields)) {
			return nil
		}
		keys, both.fields = append(keys, key), slices.DeleteFunc(both.fields, func(f field) bool { return f.name == key.name })
	}
	return append(keys, both.fields...)
}

func (a *analysis) values(n *syntax.Values, s *scope) (columns row) {
	for i, item := range n.Rows {
		var next row
		if constructor, ok := item.(*syntax.Row); ok {
			next = a.tuple(s, constructor.Items...)
		} else {
			next = row{{several: true, flow: a.expr(item, s)}} // its value may be a row
		}
		if i > 0 {
			next = a.union(columns, next)
		}
		columns = next
	}
	return columns
}

// union combines columns by position. Their names come from the left.
func (a *analysis) union(left, right row) row {
	alike := slices.EqualFunc(left, right, func(l, r field) bool { return l.several == r.several })
	switch {
	case left.hasKnownWidth():
		right = right.spread(len(left))
	case right.hasKnownWidth():
		left = left.spread(len(right))
		for i := range left {
			left[i].anyName = left[i].name == ""
		}
	case !alike:
		return row{{several: true, flow: join(left.all(), right.all())}}
	}
	left = a.clone(left)
	for i := range left {
		left[i].flow = unify(left[i].flow, right[i].flow)
	}
	return left
}
