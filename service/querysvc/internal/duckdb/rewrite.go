package duckdb

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb/internal/sqltext"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb/internal/trino"
)

// rewriter edits the text of a query at the locations that its syntax tree gives. Printing an edited
// tree instead would make every query depend on DuckDB printing all of its syntax faithfully.
type rewriter struct {
	sql    string
	tokens sqltext.Tokens
	now    time.Time
	edits  map[int]edit // by the index of the first token
	calls  map[int]node // by the index of the function's name
}

// edit replaces the tokens up to and including last.
type edit struct {
	last int
	text string
}

// rewrite sets the tables of q, and its text with placeholders for them and with Trino's functions replaced.
func (s *Session) rewrite(q *Query, sql string, o *outline) error {
	r := rewriter{sql: sql, tokens: sqltext.Split(sql), now: s.started, edits: map[int]edit{}, calls: map[int]node{}}
	// The parser copies some expressions, such as the operand of CASE, with their subqueries.
	sorting.Sort(o.tables, func(a, b node) int { return a.location() - b.location() })
	tables := slices.CompactFunc(o.tables, func(a, b node) bool { return a.location() == b.location() })
	if len(tables) > maxTableRefs {
		return errorf(Exhausted, "the query has more than %d references to tables", maxTableRefs)
	}
	for _, table := range tables {
		s.names++
		placeholder := fmt.Sprint("runnel_table_", s.names)
		if err := r.replaceTable(table, placeholder); err != nil {
			return err
		}
		q.placeholders = append(q.placeholders, placeholder)
		q.Tables = append(q.Tables, TableRef{Catalog: table.text("catalog_name"), Database: table.text("schema_name"), Name: table.text("table_name")})
	}
	for _, column := range o.columns {
		r.replaceColumn(column, q.Tables)
	}
	if slices.ContainsFunc(q.Columns, hiddenColumn.MatchString) {
		r.hideColumns(o)
	}
	for _, call := range o.calls {
		if i, ok := r.tokenOf(call); ok && r.tokens.Is(i+1, "(") && r.tokens[i+1].Close > 0 && !r.tokens.Is(i-1, ".") &&
			r.tokens.Is(i, call.name("function_name"), Identifier(call.name("function_name"))) {
			r.calls[i] = call
		}
	}
	text, err := r.render(0, len(r.tokens))
	q.sql = "SELECT * FROM (" + text + "\n)"
	return err
}

func (r *rewriter) tokenOf(n node) (int, bool) {
	return slices.BinarySearchFunc(r.tokens, n.location(), func(t sqltext.Token, at int) int { return t.Start - at })
}

func (r *rewriter) replaceTable(table node, placeholder string) error {
	name := table.text("table_name")
	first, ok := r.tokenOf(table)
	if !ok {
		return errorf(Invalid, "the table %q cannot be used in this position; use SELECT * FROM", name)
	}
	if r.tokens.Is(first+1, ":") && first+2 < len(r.tokens) { // FROM alias: name
		first += 2
	}
	if r.tokens[first].Kind == sqltext.String {
		return errorf(NotAllowed, "the file name %q is not allowed as a table; create an external table for its location", name)
	}
	last := first
	for r.tokens.Is(last+1, ".") && last+2 < len(r.tokens) {
		last += 2
	}
	if last-first > 4 {
		return errorf(Invalid, "the name of the table %q has more parts than catalog.database.table", name)
	}
	if table.text("alias") == "" && !r.tokens.Is(first-1, "table") {
		placeholder += " AS " + Identifier(name)
	}
	r.edits[first] = edit{last, " " + placeholder + " "}
	return nil
}

// replaceColumn removes the catalog and database from a column's name, because placeholders have
// neither. It also replaces keywords such as current_date, which the parser takes for columns.
func (r *rewriter) replaceColumn(column node, tables []TableRef) {
	first, ok := r.tokenOf(column)
	if !ok {
		return
	}
	parts := column.texts("column_names")
	if word := sqltext.Lower(r.tokens[first].Text); len(parts) == 1 && trino.IsClock(word) {
		r.edits[first] = edit{first, trino.Clock(word, r.now)}
	}
	for n := 1; n <= 2 && n+1 < len(parts) && r.tokens.Is(first+2*n-1, "."); n++ {
		if slices.ContainsFunc(tables, func(t TableRef) bool {
			return strings.EqualFold(t.Database, parts[n-1]) && strings.EqualFold(t.Name, parts[n]) && (n == 1 || strings.EqualFold(t.Catalog, parts[0]))
		}) {
			r.edits[first] = edit{first + 2*n - 1, " "}
		}
	}
}

// hiddenColumn matches the columns that a table has only if the query names them.
var hiddenColumn = regexp.MustCompile(`^\$(path|file_size|file_modified_time|partition)$`)

// hideColumns keeps hidden columns out of each * that covers only tables. In a subquery or CTE, such
// a column was selected by name and is an ordinary one.
func (r *rewriter) hideColumns(o *outline) {
	var onlyTables func(source node, qualifier string) bool
	onlyTables = func(source node, qualifier string) bool {
		if source.text("type") == "JOIN" {
			return onlyTables(source.child("left"), qualifier) && onlyTables(source.child("right"), qualifier)
		}
		return qualifier != "" && qualifier != cmp.Or(source.name("alias"), source.name("table_name")) ||
			source.text("type") != "SUBQUERY" && o.ctes[source.location()] == nil
	}
	for _, query := range o.selects {
		for _, item := range query.children("select_list") {
			i, ok := r.tokenOf(item)
			if r.tokens.Is(i+1, ".") {
				i += 2
			}
			if ok && r.tokens.Is(i, "*") && r.tokens.Is(i+1, ",", "from") && onlyTables(query.child("from_table"), item.name("relation_name")) {
				r.edits[i] = edit{i, "* NOT SIMILAR TO " + Literal(hiddenColumn.String()) + " "}
			}
		}
	}
}

// render returns the edited text of the tokens in [from, to).
func (r *rewriter) render(from, to int) (string, error) {
	var out strings.Builder
	for i := from; i < to; i++ {
		if i > from {
			out.WriteString(r.sql[r.tokens[i-1].End():r.tokens[i].Start])
		}
		text := r.tokens[i].Text
		if e, ok := r.edits[i]; ok {
			text, i = e.text, e.last
		} else if call, ok := r.calls[i]; ok {
			var err error
			if text, err = r.renderCall(i, call); err != nil {
				return "", err
			}
			i = r.tokens[i+1].Close
		}
		if out.WriteString(text); out.Len() > maxQueryBytes {
			return "", errQueryTooLong
		}
	}
	return out.String(), nil
}

func (r *rewriter) renderCall(name int, call node) (string, error) {
	var arguments []string
	start, end, size := name+2, r.tokens[name+1].Close, 0
	for i := start; i <= end && start < end; i = max(i, r.tokens[i].Close) + 1 {
		if i == end || r.tokens.Is(i, ",") {
			argument, err := r.render(start, i)
			if err != nil {
				return "", err
			}
			if size += len(argument); size > maxQueryBytes {
				return "", errQueryTooLong
			}
			arguments, start = append(arguments, argument), i+1
		}
	}
	// The counts differ for syntax such as substring(s FROM 1) and lambda a, b: a + b.
	if len(arguments) == len(call.arguments()) {
		text, err := trino.Call(call.name("function_name"), arguments, r.now)
		if err != nil {
			return "", errorf(Invalid, "%s: %v", call.name("function_name"), err)
		} else if text != "" {
			return " " + text, nil
		}
	}
	return r.tokens[name].Text + "(" + strings.Join(arguments, ", ") + ")", nil
}
