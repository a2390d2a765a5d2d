package check

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// scope says what the names in an expression mean, and what the expression may contain. It is
// passed by value, so that a clause can narrow it.
type scope struct {
	*checker
	clause  string // for messages
	input   *relation
	outer   *relation     // the enclosing query of an IN or EXISTS sub-query
	aliases []syntax.Item // tried if no column has the name
	block   *selectBlock  // collects aggregates, windows and sub-queries; nil where none is allowed

	allowAggregates, allowWindows bool
}

// clockFunctions need no parentheses. They read ROWTIME, so that a replay gives the same results.
var clockFunctions = map[string]value.Kind{
	"CURRENT_ROW_TIMESTAMP": value.Timestamp, "CURRENT_TIMESTAMP": value.Timestamp, "LOCALTIMESTAMP": value.Timestamp,
	"CURRENT_TIME": value.Time, "LOCALTIME": value.Time, "CURRENT_DATE": value.Date,
}

// clock returns the value of the named clock function, or nil.
func clock(name syntax.Name) *expr.Expr {
	if kind, ok := clockFunctions[name.Text]; ok {
		return convert(name, expr.RowTime(), value.Type{Kind: kind})
	}
	return nil
}

// reachable reports whether a name that is qualified by source, or by nothing, can refer to col.
func (col *column) reachable(source string) bool {
	return source == "" && !col.merged || source != "" && col.source == source
}

func (r *relation) names(source string) (names []string) {
	for i := range r.columns {
		if col := &r.columns[i]; col.reachable(source) {
			names = append(names, col.name)
		}
	}
	return names
}

// lookup returns the column with the given name, or nil.
func (c *checker) lookup(r *relation, source string, name syntax.Name) (found *column) {
	c.search(name, len(r.columns))
	if c.ignoreCase && !name.Quoted {
		c.search(name, 4*len(r.columns))
		if actual, ok := c.match(name, r.names(source)); ok {
			name.Text = actual
		}
	}
	for i := range r.columns {
		col := &r.columns[i]
		switch {
		case col.name != name.Text || !col.reachable(source):
		case col.name == rowTime && col.hidden:
			return col
		case found == nil:
			found = col
		case col.source != found.source && col.source != "":
			panic(syntax.Errorf(name, "column %[1]s is ambiguous; qualify it, as in %[2]s.%[1]s", syntax.Quote(name.Text), syntax.Quote(col.source)))
		case col.name != rowTime:
			panic(syntax.Errorf(name, "column %s is ambiguous; give the columns of that name different aliases", syntax.Quote(name.Text)))
		}
	}
	return found
}

// resolve returns the value of a dotted name, and the name that a select list gives it.
func (s scope) resolve(ref *syntax.Reference) (e *expr.Expr, name string) {
	first := ref.Parts[0]
	if len(ref.Parts) == 1 && first.Text == rowTime && !s.input.finite {
		return expr.RowTime(), rowTime
	}
	if col, fields := s.findColumn(ref.Parts); col != nil {
		e, name = s.block.track(col.value, ref, col.name), col.name
		for _, field := range fields {
			e, name = s.field(e, field)
		}
		return e, name
	}
	if len(ref.Parts) > 1 {
		known := slices.Clone(s.input.sources)
		for _, col := range s.input.columns {
			if col.value.Type.Kind == value.Record {
				known = append(known, col.name)
			}
		}
		panic(notFound("source", first, known))
	}
	if e := clock(first); e != nil {
		return e, first.Text
	}
	s.search(ref, len(s.aliases))
	for _, item := range s.aliases {
		if item.Alias.Text == first.Text {
			s.aliases = nil // a select item cannot use aliases itself
			return s.bind(item.Expr), first.Text
		}
	}
	panic(notFound("column", first, s.input.names("")))
}

// findColumn returns the column that a dotted name starts with, or nil, and the remaining parts.
func (s scope) findColumn(parts []syntax.Name) (*column, []syntax.Name) {
	for _, r := range []*relation{s.input, s.outer} {
		if r == nil {
			break
		}
		source, qualified := "", false
		if len(parts) > 1 {
			source, qualified = s.match(parts[0], r.sources)
		}
		if qualified {
			if col := s.lookup(r, source, parts[1]); col != nil {
				return col, parts[2:]
			}
		}
		if col := s.lookup(r, "", parts[0]); col != nil && (len(parts) == 1 || col.value.Type.Kind == value.Record) {
			return col, parts[1:]
		}
		if qualified {
			panic(notFound("column", parts[1], r.names(source)))
		}
	}
	return nil, nil
}

func (s scope) field(record *expr.Expr, name syntax.Name) (*expr.Expr, string) {
	if record.Type.Kind != value.Record {
		panic(syntax.Errorf(name, "a value of type %s has no field %s", record.Type, syntax.Quote(name.Text)))
	}
	s.search(name, len(record.Type.Fields))
	field := s.find("field", name, columnNames(record.Type.Fields))
	return located(name)(expr.Field(record, field)), field
}

// expand returns the columns for which "*", "source.*" or "record.*" stands.
func (s scope) expand(star *syntax.Star) (columns []column) {
	source, isSource := "", len(star.Parts) == 0
	if len(star.Parts) == 1 {
		if source, isSource = s.match(star.Parts[0], s.input.sources); !isSource && s.lookup(s.input, "", star.Parts[0]) == nil {
			panic(notFound("source", star.Parts[0], s.input.sources))
		}
	}
	if isSource {
		s.search(star, len(s.input.columns))
		for _, col := range s.input.columns {
			if !col.hidden && col.reachable(source) {
				columns = append(columns, column{name: col.name, value: s.block.track(col.value, star, col.name), at: star})
			}
		}
		return columns
	}
	record, name := s.resolve(&syntax.Reference{Span: star.Span, Parts: star.Parts})
	if record.Type.Kind != value.Record {
		panic(syntax.Errorf(star, "column %s has type %s, which has no fields", syntax.Quote(name), record.Type))
	}
	return mapSlice(record.Type.Fields, func(field value.Column) column {
		return column{name: field.Name, value: located(star)(expr.Field(record, field.Name)), at: star}
	})
}
