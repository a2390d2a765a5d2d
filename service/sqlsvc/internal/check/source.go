package check

import (
	"cmp"
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

func (c *checker) from(from syntax.From, named namedWindows) *relation {
	if join, ok := from.(*syntax.Join); ok {
		return c.join(join, c.from(join.Left, named), c.from(join.Right, named))
	}
	return c.source(from.(*syntax.Source), named)
}

func (c *checker) source(s *syntax.Source, named namedWindows) (r *relation) {
	name := s.Alias.Text
	switch {
	case s.Query == nil:
		if r = c.scan(s.Name); name == "" {
			name = cmp.Or(c.folded[s.Name.Span], s.Name.Text)
		}
	case s.Name.Text == "":
		r = c.query(s.Query)
	default:
		r = c.tableFunction(s)
	}
	c.addOperator(s, r.width())
	if s.Columns != nil {
		r.rename(s)
	}
	if !r.finite {
		r.columns = append(r.columns, column{name: rowTime, value: expr.RowTime(), hidden: true})
	}
	r.qualify(name)
	if s.Over != nil {
		c.setJoinWindow(r, named.complete(*s.Over))
	}
	return r
}

func (c *checker) scan(name syntax.Name) *relation {
	index := c.findStream(name)
	if index < 0 {
		r := newRelation(&plan.Table{Columns: c.catalog.TableColumns}, c.catalog.TableColumns)
		r.finite = true
		return r
	}
	stream := c.streams[index]
	node := &plan.Scan{Stream: index, Name: stream.Name, Columns: stream.Columns}
	r := newRelation(node, stream.Columns)
	if !stream.Input {
		if i := slices.Index(namesOf(r.columns), rowTime); i >= 0 {
			r.trends[i] = r.trendOf(expr.RowTime())
		}
		return r
	}
	node.Columns = slices.Concat(stream.Columns, value.SourceColumns)
	declared := namesOf(r.columns)
	for _, col := range value.SourceColumns {
		if e := r.extend(col.Type); !slices.Contains(declared, col.Name) {
			r.columns = append(r.columns, column{name: col.Name, value: e, hidden: true})
		}
	}
	return r
}

// rename applies "AS alias (names)".
func (r *relation) rename(s *syntax.Source) {
	renamed, seen := r.positional(len(s.Columns)), nameSet{}
	if len(renamed) != len(s.Columns) {
		panic(syntax.Errorf(s.Alias, "the number of columns differs: the alias %s has %d, and its source has %d",
			syntax.Quote(s.Alias.Text), len(s.Columns), len(renamed)))
	}
	for i, name := range s.Columns {
		seen.add("column", name)
		renamed[i].name = name.Text
	}
	r.columns = append(renamed, slices.DeleteFunc(r.columns, func(col column) bool { return !col.hidden || seen[col.name] })...)
}

// qualify makes the columns reachable as "source.column". A sub-query without an alias has no name.
func (r *relation) qualify(source string) {
	if source == "" {
		return
	}
	r.sources = []string{source}
	for i := range r.columns {
		r.columns[i].source = source
	}
}

func (c *checker) setJoinWindow(r *relation, w syntax.Window) {
	r.frame = c.frame(w)
	switch {
	case r.finite:
		panic(syntax.Errorf(w, "a table cannot have a window; all its rows are always available"))
	case w.Partition != nil:
		panic(syntax.Errorf(w, "the window of a join cannot have PARTITION BY; compare the keys in ON"))
	case r.frame.Kind == plan.Unbounded:
		panic(syntax.Errorf(w, "the window of a join must be bounded, as in RANGE INTERVAL '1' MINUTE PRECEDING"))
	case w.Frame.Following != nil && w.Frame.Rows:
		panic(syntax.Errorf(w, "FOLLOWING needs a RANGE window"))
	case w.Frame.Following != nil:
		r.aheadMs = c.duration("the size of a RANGE window", w.Frame.Following, 0)
	}
}
