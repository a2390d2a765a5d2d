package executor

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/service/internal/textprep"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/compile"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/fraction"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/library"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
)

// reading is how a text is understood: as Athena's SQL or, if it is not valid there, as DuckDB's.
type reading struct {
	sql       string
	database  string          // for names without one
	compiled  *compile.Result // nil in DuckDB's dialect
	notAthena error           // why it is in DuckDB's dialect
}

// read chooses the dialect of a query or view.
func (b *binder) read(ctx context.Context, sql, database string, o compile.Options) (r reading, err error) {
	r = reading{sql: sql, database: database}
	o.Now = b.session.Started()
	o.Table = func(name []string) ([]compile.Column, error) { return b.columns(ctx, duckdb.NewTableRef(name), r) }
	r.compiled, err = compile.Query(sql, o)
	switch _, unsupported := errors.AsType[*library.UnsupportedError](err); {
	case err == nil:
		return r, b.expand(len(r.compiled.SQL))
	case compile.IsInvalid(err) && b.AthenaOnly:
		return r, &duckdb.Error{Kind: duckdb.Invalid, Message: fmt.Sprintf("%.2000s; the workgroup allows only Athena's dialect", b.locate(sql, err))}
	case compile.IsInvalid(err):
		r.notAthena = err
		return r, nil
	case unsupported, errors.Is(err, fraction.ErrLosesDigits):
		return r, &duckdb.Error{Kind: duckdb.Invalid, Message: fmt.Sprintf("%.2000v", err)}
	case errors.Is(err, library.ErrTooComplex), errors.Is(err, syntax.ErrTooComplex), errors.Is(err, fraction.ErrTooComplex):
		return r, &duckdb.Error{Kind: duckdb.Exhausted, Message: err.Error()}
	}
	return r, err
}

var position = regexp.MustCompile(`^line (\d+):(\d+)`)

// locate returns the text of an error in a query. If the query is a part of the statement, as in INSERT, the error's
// position becomes one in the whole statement, because it may be all that identifies the construct.
func (r *run) locate(query string, err error) string {
	text := err.Error()
	before, _, found := strings.Cut(r.SQL, query)
	m := position.FindStringSubmatch(text)
	if !found || m == nil {
		return text
	}
	line, _ := strconv.Atoi(m[1])
	column, _ := strconv.Atoi(m[2])
	if line == 1 {
		column += utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])
	}
	return fmt.Sprintf("line %d:%d%s", line+strings.Count(before, "\n"), column, text[len(m[0]):])
}

// dialect is the choice for a query or one of its views.
type dialect struct {
	view      string // "" for the query itself
	notAthena string // the construct that selected DuckDB's dialect, or ""
}

// noteDialect records the choice for EXPLAIN and for the statement's warning.
func (r *run) noteDialect(view string, text reading) {
	d := dialect{view: view}
	if text.compiled == nil {
		d.notAthena = fmt.Sprintf("%.500s", r.locate(text.sql, text.notAthena))
	} else {
		r.warnings, r.keys = append(r.warnings, text.compiled.Warnings...), append(r.keys, text.compiled.Keys...)
	}
	if !slices.Contains(r.dialects, d) {
		r.dialects = append(r.dialects, d)
	}
}

func (d dialect) explain() string {
	label := "Dialect"
	if d.view != "" {
		label += " of view " + d.view
	}
	if d.notAthena == "" {
		return label + ": Athena"
	}
	return label + ": DuckDB, because the text is not valid in Athena (" + d.notAthena + ")"
}

// warn reports why the values of a bound query may differ from Athena's.
func (r *run) warn(s *duckdb.Session, relation duckdb.Relation) {
	const maxNamed = 3
	var sentences []string
	switched := slices.DeleteFunc(slices.Clone(r.dialects), func(d dialect) bool { return d.notAthena == "" })
	for _, d := range switched[:min(len(switched), maxNamed)] {
		subject := "The query"
		if d.view != "" {
			subject = "The view " + d.view
		}
		sentences = append(sentences, subject+" is in DuckDB's dialect, because it is not valid in Athena ("+d.notAthena+").")
	}
	if len(switched) > maxNamed {
		sentences = append(sentences, "EXPLAIN lists more such views.")
	}
	if len(switched) > 0 {
		sentences = append(sentences, "In that dialect, functions, casts and operators can give other values than in Athena.")
	}
	for _, warning := range r.warnings {
		if !slices.Contains(sentences, warning) {
			sentences = append(sentences, warning)
		}
	}
	if r.doubtful != "" {
		sentences = append(sentences, textprep.KeyWarning(r.doubtful))
	}
	if defect := s.Defect(relation, len(switched) > 0); defect != "" {
		sentences = append(sentences, defect)
	}
	if r.stats.Warning = strings.Join(sentences, " "); r.stats.Warning != "" && r.Warn != nil {
		r.Warn(r.stats.Warning)
	}
}

// unknownToDuckDB matches the errors that DuckDB gives for functions and types of Athena.
var unknownToDuckDB = regexp.MustCompile(`Function with name|Type with name|No function matches|[lL]ambda|Macro |UNNEST`)

// clarify adds Athena's objection to a text if DuckDB's may only be that it does not know Athena's SQL.
func (r reading) clarify(err error) error {
	e, ok := errors.AsType[*duckdb.Error](err)
	if !ok || r.notAthena == nil || strings.HasPrefix(e.Message, "in view ") {
		return err
	}
	unparsed, _ := errors.AsType[*syntax.Error](r.notAthena)
	switch {
	case e.Kind == duckdb.Syntax && (unparsed == nil || unparsed.Offset > e.Offset):
		return &duckdb.Error{Kind: e.Kind, Message: fmt.Sprintf("%.2000v", r.notAthena)}
	case e.Kind == duckdb.Invalid && unknownToDuckDB.MatchString(e.Message):
		return &duckdb.Error{Kind: e.Kind, Message: fmt.Sprintf("%.1000v\nAs DuckDB's SQL, the query fails too: %s", r.notAthena, e.Message)}
	}
	return err
}

// forDuckDB converts a column for DuckDB's dialect, which has no values with zones. As after its own
// AT TIME ZONE, a time in a fixed zone becomes the local time. If the zone varies, the instant remains.
func forDuckDB(_ int, t *sqltype.Type) (*sqltype.Type, error) {
	return t.Rewrite(func(t *sqltype.Type) {
		if t.CarriesZone() {
			t.Zone = "UTC"
		} else if hasOtherZone(t) {
			t.Kind, t.Zone = sqltype.Timestamp, ""
		}
	}), nil
}

func hasOtherZone(t *sqltype.Type) bool { return t.Kind == sqltype.TimestampTZ && t.Zone != "UTC" }

// existingColumns returns the columns that INSERT fills, in the order of its query. A new table has none yet.
func (to *target) existingColumns() (columns []fraction.Column) {
	all := slices.Concat(to.table.Columns(), to.table.PartitionKeys)
	for _, name := range to.columns {
		columns = append(columns, fraction.Column{Name: name, Type: all[ddl.IndexOf(all, name)].Type})
	}
	return columns
}

// convert returns the type in which column i of a query is written.
func (to *target) convert(i int, t *sqltype.Type) (*sqltype.Type, error) {
	if !to.isNew && i < len(to.columns) {
		all := slices.Concat(to.table.Columns(), to.table.PartitionKeys)
		if stored, err := hive.Parse(all[ddl.IndexOf(all, to.columns[i])].Type); err == nil && sqltype.Common(t, typeOf(stored)) != nil {
			return typeOf(stored), nil
		}
	}
	if t.Contains(func(t *sqltype.Type) bool { return hasOtherZone(t) || slices.Contains(t.Names, "") }) {
		return nil, library.Invalid("column %d has the type %.255s, which a table cannot store; cast it", i+1, t)
	}
	return t, nil
}
