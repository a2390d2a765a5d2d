// Package compile translates a query from Athena's SQL to DuckDB's. It resolves names and types, and
// takes operators, casts and functions from the library.
//
// Relations and computed columns get generated names, and every reference is qualified, so DuckDB's
// own rules for resolving names never apply. Grouping and window functions are computed in sub-queries,
// so the expressions above them see plain columns.
package compile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/fraction"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/functions"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/library"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
)

// Column is a column of a table or result.
type Column struct {
	Name   string
	Type   *sqltype.Type // nil if Athena has no such type
	Stored *sqltype.Type // if set, values are converted from this type when they are read
	Hidden bool          // * leaves it out
}

// Options are the inputs of a compilation other than the query.
type Options struct {
	Now time.Time
	// Table returns the columns of a table or view, whose name has one to three parts. Its error ends
	// the compilation. If it is nil, there are no tables.
	Table func(name []string) ([]Column, error)
	// Parameters has a constant expression for each question mark.
	Parameters []string
	// Convert, if set, returns the type that a column of the result must get.
	Convert func(column int, t *sqltype.Type) (*sqltype.Type, error)
	// Target has the existing columns into which the result is inserted, if any.
	Target []fraction.Column
	// Named gives the columns their own names in Result.SQL, as a view needs.
	Named bool
}

// Table is one reference to a table.
type Table struct {
	Name        []string // as written
	Placeholder string   // its name in Result.SQL
}

// Result is a compiled query.
type Result struct {
	SQL      string // one SELECT
	Columns  []Column
	Tables   []Table  // SQL may not use all of them
	Mentions []string // the columns of tables that SQL uses, as written and in lower case, sorted
	Warnings []string // see library.Env
	Keys     []string // see library.Env
}

// Query compiles a query. See IsInvalid for its errors.
func Query(sql string, o Options) (*Result, error) {
	statement, err := syntax.Parse(sql)
	if err != nil {
		return nil, err
	}
	tree, ok := statement.(*syntax.Query)
	if !ok {
		return nil, library.Invalid("the statement is not a query")
	}
	c := &compiler{
		Options: o, sql: sql, env: &library.Env{Library: functions.Library(), Now: o.Now},
		mentions: map[string]bool{}, unrounded: map[string]string{},
	}
	c.env.Share = c.share
	if err := c.parseParameters(tree); err != nil {
		return nil, err
	}
	replacements, err := fraction.Resolve(tree, c.parameters, o.Target)
	if err != nil {
		return nil, err
	}
	for literal, replacement := range replacements {
		*literal = replacement
	}
	q := c.result(c.query(tree, nil))
	q.sql = c.addShared(q.sql)
	// A query that is invalid anywhere is not Athena's, even if another part is unsupported.
	if err := cmp.Or(c.invalidErr, c.fatalErr, c.unsupportedErr); err != nil {
		return nil, err
	}
	r := &Result{SQL: q.sql, Tables: c.tables, Mentions: slices.Sorted(maps.Keys(c.mentions)), Warnings: c.env.Warnings}
	r.Keys = slices.Compact(slices.Sorted(slices.Values(c.env.Keys)))
	for _, column := range q.columns {
		r.Columns = append(r.Columns, Column{Name: column.name, Type: column.value.Type})
	}
	return r, nil
}

// IsInvalid reports whether an error of Query means that Athena would reject the text, which may
// then be in DuckDB's dialect.
func IsInvalid(err error) bool {
	_, unparsed := errors.AsType[*syntax.Error](err)
	_, invalid := errors.AsType[*library.InvalidError](err)
	return unparsed || invalid
}

type value = library.Value

// failed stands for an expression whose error has been recorded. Compilation continues, and whatever
// uses such a value fails without a further error.
var failed = value{SQL: "NULL", Type: &sqltype.Type{Kind: "failed"}}

// errRecorded passes such a failure through the library.
var errRecorded = errors.New("the error has been recorded")

func anyFailed(values ...value) bool {
	return slices.ContainsFunc(values, func(v value) bool { return v.Type == failed.Type })
}

type compiler struct {
	Options
	env      *library.Env
	sql      string
	position int // of the node that is being compiled
	names    int
	steps    int

	parameters []syntax.Expr
	tables     []Table
	sources    []*source
	mentions   map[string]bool
	unrounded  map[string]string     // timestamp columns, by the SQL that rounds them
	hoisted    map[syntax.Expr]value // evaluated before the TRY that is being compiled

	invalidErr, unsupportedErr, fatalErr error // the first of each kind
}

func (c *compiler) parseParameters(tree *syntax.Query) error {
	count := 0
	syntax.Walk(tree, func(n syntax.Node) bool {
		if p, ok := n.(*syntax.Parameter); ok {
			count = max(count, p.Index+1)
		}
		return true
	})
	if count != len(c.Parameters) {
		return library.Invalid("incorrect number of parameters: expected %d but found %d", count, len(c.Parameters))
	}
	for _, text := range c.Parameters {
		n, err := syntax.ParseExpr(text)
		if err != nil {
			return err
		}
		c.parameters = append(c.parameters, n)
	}
	return nil
}

// check returns v, or records err.
func (c *compiler) check(v value, err error) value {
	if err == nil {
		return v
	}
	first := &c.fatalErr
	if _, ok := errors.AsType[*library.UnsupportedError](err); ok {
		first = &c.unsupportedErr
	} else if IsInvalid(err) {
		first = &c.invalidErr
	}
	if *first == nil && c.fatalErr == nil && !errors.Is(err, errRecorded) {
		before := c.sql[:min(c.position, len(c.sql))]
		line, column := strings.Count(before, "\n"), utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])
		*first = fmt.Errorf("line %d:%d: %w", line+1, column+1, err)
	}
	return failed
}

func (c *compiler) invalid(format string, args ...any) value {
	return c.check(failed, library.Invalid(format, args...))
}

func (c *compiler) unsupported(format string, args ...any) value {
	return c.check(failed, library.Unsupported(format, args...))
}

// spend counts generated SQL against the limits, and reports whether compilation may continue.
func (c *compiler) spend(bytes int) bool {
	if c.fatalErr == nil {
		c.fatalErr = c.env.Spend(bytes)
	}
	return c.fatalErr == nil
}

// step is spend for comparisons of names and nodes.
func (c *compiler) step(count int) bool {
	const maxSteps = 100_000_000
	if c.steps += count; c.steps > maxSteps && c.fatalErr == nil {
		c.fatalErr = library.ErrTooComplex
	}
	return c.fatalErr == nil
}

// moveTo sets the position for errors, and returns the previous one.
func (c *compiler) moveTo(position int) (previous int) {
	previous, c.position = c.position, position
	return previous
}

// newName returns a name that is no part of another, because the library searches SQL for its arguments.
func (c *compiler) newName(prefix string) string {
	c.names++
	return prefix + strconv.Itoa(c.names) + "_"
}

func quoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func commas(items []string) string { return strings.Join(items, ", ") }

func sqlOf(values []value) []string { return lists.Map(values, func(v value) string { return v.SQL }) }
