package fraction

import (
	"slices"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
)

// maxSteps bounds the columns that are copied and searched. They double with each sub-query that selects *, *.
const maxSteps = 20_000_000

type analysis struct {
	parameters []syntax.Expr
	literals   map[*syntax.Literal]*flow
	shapes     map[syntax.Node]uint64
	steps      int
}

// step reports whether the analysis may continue.
func (a *analysis) step(count int) bool {
	a.steps += count
	return a.steps <= maxSteps
}

// clone returns nothing once the statement is too complex. A copy takes memory, so it counts for more than a search.
func (a *analysis) clone(r row) row {
	const stepsPerColumn = 32
	if !a.step(stepsPerColumn * len(r)) {
		return nil
	}
	return slices.Clone(r)
}

// field is a column of a relation.
type field struct {
	relation, name string
	flow           *flow
	anyName        bool // its name is that of a table's column, which is unknown
	several        bool // it stands for any number of columns with unknown names, such as those of a table
}

type row []field

func (r row) all() *flow { return join(lists.Map(r, func(f field) *flow { return f.flow })...) }

func (r row) hasKnownWidth() bool {
	return !slices.ContainsFunc(r, func(f field) bool { return f.several })
}

// spread returns a field for each of width columns. A column whose position is unknown may be any of several.
func (r row) spread(width int) row {
	columns := make(row, width)
	rest := columns
	for len(r) > 0 && len(rest) > 0 && !r[0].several {
		rest[0] = r[0]
		r, rest = r[1:], rest[1:]
	}
	for len(r) > 0 && len(rest) > 0 && !r[len(r)-1].several {
		rest[len(rest)-1] = r[len(r)-1]
		r, rest = r[:len(r)-1], rest[:len(rest)-1]
	}
	unplaced := r.all()
	for i := range rest {
		rest[i].flow = unplaced
	}
	return columns
}

func (r row) rename(names []*syntax.Ident) row {
	if names != nil {
		r = r.spread(len(names))
	}
	for i, name := range names {
		r[i].name, r[i].anyName = name.Lower(), false
	}
	return r
}

// scope is what an expression can refer to.
type scope struct {
	outer  *scope
	fields row
	with   map[string]row
	// repeated, if set, gives expressions of one shape one flow. The engines match the expressions of GROUP BY and
	// DISTINCT by their text, so their literals must get the same type wherever they are repeated.
	repeated map[uint64]*flow
}

func (s *scope) withRepeats() *scope {
	if s.repeated != nil {
		return s
	}
	return &scope{outer: s, repeated: map[uint64]*flow{}}
}

// lookUp returns all columns that a name may mean. Too many can only make a literal a double, but with too few a
// decimal could reach a division.
func (a *analysis) lookUp(relation, name string, s *scope) *flow {
	const stepsPerMatch = 8
	var found []*flow
	for ; s != nil && a.step(1+len(s.fields)); s = s.outer {
		for _, f := range s.fields {
			if (f.several || f.anyName || f.name == name) && (relation == "" || f.relation == relation) && a.step(stepsPerMatch) {
				found = append(found, f.flow)
			}
		}
	}
	return join(found...)
}
