package redshiftsql

import (
	"fmt"
	"slices"
)

// Redshift lets a query use the alias of a select item in later items and clauses, unless a column has that name.
// Only PostgreSQL knows the columns, so it decides: the statement is analyzed, a name that is reported as undefined
// is replaced with the alias's expression, and that is repeated until nothing is left to replace.

const (
	maxReferences    = 50_000   // in the expanded text
	maxAnalyzedBytes = 64 << 20 // over all rounds
)

// reference is a name that may refer to an alias.
type reference struct {
	expression span
	wholeItem  bool // the name is a select item by itself, and so names a column of the result
	inlined    bool
	// mayBeTable is set while the name may refer to a table, which PostgreSQL would read as its whole row. The
	// analysis then selects a field from it. That is an undefined column for a row, and another error for a column.
	mayBeTable bool
}

func (t *translation) resolveAliases(query span) error {
	t.findSelects(query)
	for analyzed := 0; len(t.references) > 0; {
		var out rendering
		if err := t.render(&out, query, 0); err != nil || len(out.places) == 0 {
			return err
		}
		if analyzed += out.Len(); analyzed > maxAnalyzedBytes {
			return errTooManyAliases
		}
		problem, err := t.db.Analyze(out.String())
		if err != nil || !out.learn(problem) {
			return err // running the statement reports any other problem
		}
	}
	return nil
}

var errTooManyAliases = fmt.Errorf("the statement refers to aliases too often, or through more than %d others; use subqueries", maxDepth)

// learn updates the references from the result of an analysis, and reports whether one has changed.
func (out *rendering) learn(problem *Problem) (changed bool) {
	at := slices.IndexFunc(out.places, func(p place) bool { return problem != nil && p.start <= problem.Offset && problem.Offset < p.end })
	if at >= 0 {
		if r := out.places[at].reference; problem.UndefinedColumn || r.mayBeTable {
			r.inlined, r.mayBeTable = problem.UndefinedColumn, false
			return true
		}
	}
	for _, p := range out.places {
		changed = changed || p.reference.mayBeTable
		p.reference.mayBeTable = false
	}
	return changed
}

func (t *translation) renderReference(out *rendering, i, depth int) error {
	r, start := t.references[i], out.Len()
	switch {
	case depth == maxDepth || len(out.places) == maxReferences:
		return errTooManyAliases
	case r.inlined:
		out.WriteString("(")
		err := t.render(out, r.expression, depth+1)
		if out.WriteString(")"); r.wholeItem {
			out.WriteString(" AS " + t.text(i))
		}
		return err
	case r.mayBeTable:
		out.WriteString("(" + t.text(i) + `)."?" `)
	default:
		out.WriteString(t.text(i))
	}
	out.places = append(out.places, place{start, out.Len(), r})
	return nil
}

func (t *translation) findSelects(r span) {
	for i := r.from; i < r.to; i = t.next(i) {
		if t.is(i, "(", "[") {
			t.findSelects(t.inside(i))
		} else if t.is(i, "select") && !t.is(i-1, ".") {
			end := i + 1
			for end < r.to && (!t.is(end, "select", "union", "intersect", "except", "returning") || t.is(end-1, ".")) {
				end = t.next(end)
			}
			t.findReferences(span{i + 1, min(end, r.to)})
		}
	}
}

// findReferences takes what follows one SELECT.
func (t *translation) findReferences(r span) {
	r.from = t.skip(t.skip(t.skip(r.from, "all"), "distinct"), "on", "(")
	from := t.find(r, "from", "into", "where", "group", "having", "window", "order", "limit", "offset")
	clauses := t.find(span{from, r.to}, "where", "group", "having", "window", "order")
	tables := map[string]bool{}
	t.eachName(span{from, clauses}, func(i int) { tables[t.name(i)] = true })
	aliases := map[string][]span{}
	mark := func(in span, tables map[string]bool) {
		t.eachName(in, func(i int) {
			if found := aliases[t.name(i)]; len(found) == 1 && !t.is(i-1, ".", ":", "as") && !t.is(i+1, ".", "(") {
				t.references[i] = &reference{expression: found[0], mayBeTable: tables[t.name(i)]}
			}
		})
	}
	for _, item := range t.list(span{r.from, from}) {
		expression := t.withoutAlias(item)
		mark(expression, tables)
		if alias := t.name(item.to - 1); expression != item {
			aliases[alias] = append(aliases[alias], expression)
		} else if ref := t.references[item.from]; ref != nil && item.to == item.from+1 {
			ref.wholeItem = true
		}
	}
	for clauses < r.to {
		end := t.find(span{clauses + 1, r.to}, "group", "having", "window", "order")
		if t.is(clauses, "where", "having") {
			mark(span{clauses + 1, end}, tables)
		} else {
			for _, key := range t.list(span{t.skip(clauses+1, "by"), end}) {
				// PostgreSQL itself resolves a key that is only an alias.
				if key.to > key.from+1 && !t.is(key.from+1, "asc", "desc", "nulls", "limit", "offset") {
					mark(key, tables)
				}
			}
		}
		clauses = end
	}
}

// eachName visits the names outside subqueries. In a subquery, an inlined expression could mean other columns.
func (t *translation) eachName(r span, visit func(i int)) {
	for i := r.from; i < r.to; i++ {
		if t.is(i, "(") && t.find(t.inside(i), "select") < t.inside(i).to {
			i = t.inside(i).to
		} else if t.name(i) != "" {
			visit(i)
		}
	}
}

// withoutAlias returns the expression of a select item.
func (t *translation) withoutAlias(item span) span {
	last := item.to - 1
	switch {
	case last <= item.from || t.name(last) == "":
		return item
	case t.is(last-1, "as"):
		return span{item.from, last - 1}
	case t.token(last-1).kind == kindSymbol && !t.is(last-1, ")", "]"),
		t.is(last-1, "and", "or", "not", "is", "like", "ilike", "to", "escape", "from", "over", "collate"),
		t.match(last-3, "at", "time", "zone"), t.match(last-1, "time", "zone"),
		t.is(last, "end", "isnull", "notnull", "precision", "varying", "year", "month", "day", "hour", "minute", "second"):
		return item
	}
	return span{item.from, last}
}
