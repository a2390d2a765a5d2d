package warehouse

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/delivery/copycommand"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/internal/warehouse/redshiftsql"
	"github.com/runnel-io/runnel/stream"
)

// maxNameBytes is PostgreSQL's limit. The server would cut a longer name, and so could merge two tables.
const maxNameBytes = 63

var (
	beginOrCommit = regexp.MustCompile(`(?i)^(begin|start|commit|end)(\s+(work|transaction))?$`)
	createTable   = regexp.MustCompile(`(?i)^create\s+table\b`)
)

// Append is a Glue job's request to add staged rows to a table. docs/internals/formats/jobs.md describes its JSON.
type Append struct {
	Database string `json:"database"` // "" accepts the warehouse's
	Table    string `json:"table"`    // as SQL
	// Columns are the keys of the staged objects. Without any, only the actions run.
	Columns     []NewColumn `json:"columns"`
	From        string      `json:"from"`    // the prefix of objects with JSON lines
	Options     string      `json:"options"` // of COPY
	Role        string      `json:"role"`    // that reads the objects; "" for the caller
	Preactions  string      `json:"preactions"`
	Postactions string      `json:"postactions"`
}

// NewColumn is a column with the PostgreSQL type that it gets if its table is missing.
type NewColumn struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

// appendPlan is an Append that has been parsed.
type appendPlan struct {
	table, folded string            // quoted; as written, and in lower case
	columns       string            // their definitions
	load          *redshiftsql.Copy // nil if there are no columns
	before, after []redshiftsql.Source
	warnings      []string // of the actions that have run
}

// Append runs the preactions, creates the table if it is missing, loads the rows and runs the postactions, all in one
// transaction. It returns the summary of the COPY, with the warnings of the actions.
func (r *Runner) Append(ctx context.Context, caller Caller, warehouse string, a Append) (Summary, error) {
	server, err := r.find(Request{Caller: caller, Warehouse: warehouse})
	if err != nil {
		return Summary{}, err
	}
	if a.Database != "" && !strings.EqualFold(a.Database, server.Login.Database) {
		return Summary{}, invalid("the database of warehouse %s is %q, not %.100q; change the option database, or --warehouses", server.Name, server.Login.Database, a.Database)
	}
	leave, err := r.enter(ctx, len(a.Preactions)+len(a.Postactions))
	if err != nil {
		return Summary{}, err
	}
	defer leave()
	plan, err := a.plan()
	if err != nil {
		return Summary{}, invalid("%v", err)
	}
	client, err := r.Connect(ctx, caller, warehouse, true)
	if err != nil {
		return Summary{}, invalid("%s", describe(err))
	}
	defer client.Close(ctx)
	summary, err := plan.run(ctx, client)
	if code := stream.CodeOf(err); err != nil && code != stream.CodeAccessDenied && code != stream.CodeUnknownOutcome {
		err = invalid("%s", strings.ToValidUTF8(describe(err), "?"))
	}
	return summary, err
}

func (a *Append) plan() (p appendPlan, err error) {
	parsed, err := copycommand.Parse(a.Table, "", "")
	if err != nil {
		return p, fmt.Errorf("dbtable %.200q is not TABLE or SCHEMA.TABLE", a.Table)
	}
	names := lists.Map(a.Columns, func(c NewColumn) string { return c.Name })
	for _, name := range slices.Concat(parsed.Table, names) {
		if name == "" || len(name) > maxNameBytes || strings.ContainsRune(name, 0) {
			return p, fmt.Errorf("the name %.200q must have 1 to %d bytes in PostgreSQL, and no NUL; rename the field or the table", name, maxNameBytes)
		}
	}
	p.table = copycommand.Quote(parsed.Table...)
	p.folded = strings.ToLower(p.table)
	if p.before, err = splitActions("preactions", a.Preactions); err != nil {
		return p, err
	}
	if p.after, err = splitActions("postactions", a.Postactions); err != nil || len(names) == 0 {
		return p, err
	}
	columns := lists.Map(a.Columns, func(c NewColumn) string { return copycommand.Quote(c.Name) + " " + c.Type })
	p.columns = strings.Join(columns, ", ")
	// Only the options are parsed, so names and the URL need no escaping for Redshift.
	statement, err := redshiftsql.Source{Text: "COPY t FROM 's3://b' JSON 'auto' " + a.Options}.Parse()
	if err == nil {
		p.load, err = statement.Copy()
	}
	if err != nil {
		return p, fmt.Errorf("extracopyoptions: %w", err)
	}
	p.load.From, p.load.Role = a.From, cmp.Or(a.Role, p.load.Role)
	p.load.Columns = strings.Join(lists.Map(names, func(name string) string { return copycommand.Quote(name) }), ", ")
	return p, nil
}

// splitActions drops BEGIN and COMMIT, which Glue Studio puts around its statements, because the load is one transaction.
func splitActions(option, script string) ([]redshiftsql.Source, error) {
	all, err := redshiftsql.Split("BEGIN;" + script) // Split rejects a script without a statement
	if err != nil {
		return nil, fmt.Errorf("%s: %w", option, err)
	}
	all = slices.DeleteFunc(all, func(s redshiftsql.Source) bool { return beginOrCommit.MatchString(s.Text) })
	for _, s := range all {
		if !redshiftsql.FitsTransaction(s.Text) {
			return nil, fmt.Errorf("%s: line %d: this %.20s statement cannot be part of the load's transaction", option, s.Line, strings.ToUpper(strings.Fields(s.Text)[0]))
		}
	}
	return all, nil
}

func (p *appendPlan) run(ctx context.Context, c *Client) (summary Summary, err error) {
	c.s.sink = discard{}
	if err := c.Exec(ctx, "BEGIN"); err != nil {
		return summary, err
	}
	// Loads of one table take turns, so that only one creates it.
	if _, err := c.Value(ctx, "SELECT pg_advisory_xact_lock(hashtext('runnel job'), hashtext($1))", p.folded); err != nil {
		return summary, err
	}
	// Preactions may empty the table, so it must exist, unless they define it themselves.
	if !slices.ContainsFunc(p.before, func(s redshiftsql.Source) bool { return createTable.MatchString(s.Text) }) {
		err = p.createIfMissing(ctx, c)
	}
	if err == nil {
		err = p.runActions(ctx, c.s, "preactions", p.before)
	}
	if err == nil {
		err = p.createIfMissing(ctx, c)
	}
	if err == nil && p.load != nil {
		summary, err = c.s.copy(ctx, p.load)
	}
	if err == nil {
		err = p.runActions(ctx, c.s, "postactions", p.after)
	}
	if err != nil {
		return Summary{}, err
	}
	summary.Warnings = p.warnings
	// A server that rejects a commit, as for a deferred constraint, keeps the connection.
	if err = c.s.exec(ctx, "COMMIT"); err != nil && c.s.IsClosed() {
		return summary, stream.Errorf(stream.CodeUnknownOutcome, "the connection ended during COMMIT, so the rows may have been loaded: %s", describe(err))
	}
	return summary, err
}

// createIfMissing chooses the table to load. Redshift reads even a quoted name in lower case, but a script may have
// created the table with the name as it is written.
func (p *appendPlan) createIfMissing(ctx context.Context, c *Client) error {
	if p.load == nil {
		return nil
	}
	for _, p.load.Table = range []string{p.table, p.folded} {
		// Reading pg_class makes the session notice a table that was created while it waited.
		if found, err := c.Value(ctx, "SELECT min(relname::text) FROM pg_class WHERE oid = to_regclass($1)", p.load.Table); err != nil || found != "" {
			return err
		}
	}
	_, err := c.s.execute(ctx, "CREATE TABLE "+p.folded+" ("+p.columns+")", false)
	return err
}

func (p *appendPlan) runActions(ctx context.Context, s *session, option string, statements []redshiftsql.Source) error {
	for _, source := range statements {
		summary, err := s.statement(ctx, source)
		for _, warning := range summary.Warnings {
			p.warnings = append(p.warnings, option+": "+warning)
		}
		if err == nil && !s.inTransaction() {
			err = invalid("the statement has ended the load's transaction")
		}
		if err != nil {
			err = s.atLine(ctx, source.Line, err)
			return stream.Errorf(stream.CodeOf(err), "%s: %s", option, describe(err))
		}
	}
	return nil
}

// discard is a Sink that drops all results.
type discard struct{}

func (discard) Columns(context.Context, []Column) error { return nil }
func (discard) Row(context.Context, []*string) error    { return nil }
func (discard) Done(context.Context, Summary) error     { return nil }
