// Package querycmd holds the commands that run batch queries and save them as charts.
package querycmd

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/feed"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/cmd/runnel/internal/sqltext"
	"github.com/runnel-io/runnel/internal/lib/sqltoken"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

var queries = remote.Resource{
	NoHint:   remote.FixedLimits,
	ListHint: "SHOW DATABASES and SHOW TABLES list the catalog. To query a stream, name it with --stream.",
}

// queryFlags are the flags that "query" and "chart save" share.
type queryFlags struct {
	*remote.Remote
	file, database, workgroup, stream, warehouse string
}

func (q *queryFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&q.file, "file", "f", "", "read the SQL from `FILE`, or from standard input for -")
	cmd.Flags().StringVarP(&q.database, "database", "d", "", "`DATABASE` for table names without one (default: default)")
	cmd.Flags().StringVar(&q.workgroup, "workgroup", "", "`NAME` of the Athena workgroup (default: primary)")
	cmd.Flags().StringVar(&q.stream, "stream", "", "make the records of `STREAM` available as a table with the same name")
	cmd.Flags().StringVar(&q.warehouse, "warehouse", "", "run Redshift SQL in the warehouse that has this `NAME` in the nodes' --warehouses")
}

// script returns the SQL in the one argument, or in --file.
func (q *queryFlags) script(args []string) (script string, err error) {
	if len(args) > 1 || (len(args) == 1) == (q.file != "") {
		return "", cli.Usage("specify the SQL either in quotes, as in 'SELECT * FROM orders', or with --file")
	}
	if script = strings.Join(args, ""); q.file != "" {
		script, err = feed.ReadText(q.In, q.file)
	}
	return script, cmp.Or(err, cli.CheckUTF8(script, q.database, q.workgroup, q.stream, q.warehouse))
}

// statements splits the script. A warehouse has other rules for quotes, so its script stays whole.
func (q *queryFlags) statements(args []string) ([]string, error) {
	script, err := q.script(args)
	if err != nil || q.warehouse != "" {
		return []string{script}, err
	}
	statements := sqltoken.Split(script)
	if len(statements) == 0 {
		return nil, cli.Usage("the SQL contains no statement")
	}
	return statements, nil
}

type batchQuery struct {
	queryFlags
	from, to   string
	parameters []string
}

// Query returns "runnel query".
func Query(std cli.Stdio) *cobra.Command {
	q := &batchQuery{queryFlags: queryFlags{Remote: remote.New(std, queries, "table", "json", "csv", sqltext.SafeCSV)}}
	cmd := &cobra.Command{
		Use: "query [SQL]", Short: "Query tables in buckets, or a time range of a stream", GroupID: "use",
		Long: `Run SQL on the tables of the catalog, as the Athena API does, and print the result. The node needs DuckDB.
Statements that are separated by semicolons run in order, until one fails. A query that is not valid in Athena runs in
DuckDB's dialect, with a warning on standard error.

With --stream, the stream's JSON records form a table. The query can also name the columns "$arrival_time",
"$partition_key", "$shard_id", "$sequence_number" and "$data". For a query that keeps running, use "runnel sql".

With --warehouse, the SQL is a Redshift script. It runs in one session of a PostgreSQL server, and needs no DuckDB.

--output json prints one object per line. --output safe-csv is CSV for a spreadsheet: a cell that would be a formula
gets a leading apostrophe.`,
		Example: `  runnel query 'SELECT item, sum(price) FROM shop.orders GROUP BY item'
  runnel query --database shop --file tables.sql
  runnel query --warehouse default --file schema.sql
  runnel query --output csv --parameter 100 'SELECT * FROM shop.orders WHERE price > ?' > large.csv
  runnel query --stream orders --from 2h --to 1h 'SELECT item, count(*) FROM orders GROUP BY item'`,
	}
	q.add(cmd)
	cmd.Flags().StringVar(&q.from, "from", "", "first arrival `TIME` for --stream: a date or time (ISO 8601, UTC unless it has a zone), or a duration ago (10m, 2d) (default: the oldest record)")
	cmd.Flags().StringVar(&q.to, "to", "", "arrival `TIME` before which the records of --stream end, written like --from (default: now)")
	cmd.Flags().StringArrayVar(&q.parameters, "parameter", nil, "`VALUE` for the next ? in the statement: an SQL constant, or else text; can be repeated")
	return q.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if !cmd.Flags().Changed("warehouse") {
			return q.run(ctx, c, args)
		}
		cli.SetHint(cmd, stream.CodeNotFound, "") // the usual one is about the catalog
		return q.runScript(ctx, c, args)
	})
}

func (q *batchQuery) streamRange() (r *runnelv1.QueryStreamRange, err error) {
	if q.stream == "" {
		if q.from != "" || q.to != "" {
			err = cli.Usage("--from and --to need --stream; filter a table with WHERE")
		}
		return nil, err
	}
	now := time.Now()
	parse := func(flag, text, openEnd string) int64 {
		if text == "" || strings.EqualFold(text, openEnd) {
			return 0
		}
		at, ok := remote.ParseTime(text, now)
		if !ok {
			err = cli.Usage("%s: invalid time %q; use a time like 2026-11-26T08:00:00Z, or a duration like 10m", flag, text)
		}
		return max(at.UnixMilli(), 1) // 0 would leave the end open
	}
	r = &runnelv1.QueryStreamRange{Name: q.stream, FromMs: parse("--from", q.from, "horizon"), ToMs: parse("--to", q.to, "now")}
	return r, err
}

func (q *batchQuery) run(ctx context.Context, c *client.Client, args []string) error {
	statements, err := q.statements(args)
	records, rangeErr := q.streamRange()
	if err = cmp.Or(err, rangeErr, cli.CheckUTF8(q.parameters...)); err != nil {
		return err
	}
	if len(statements) > 1 && len(q.parameters) > 0 {
		return cli.Usage("--parameter needs a single statement, not %d", len(statements))
	}
	for i, sql := range statements {
		err := q.runOne(ctx, c, &runnelv1.RunQueryRequest{
			Region: q.Region, Sql: sql, Database: q.database, Workgroup: q.workgroup, Parameters: q.parameters, Stream: records,
		})
		if err != nil && len(statements) > 1 {
			err = fmt.Errorf("statement %d of %d: %w", i+1, len(statements), err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (q *batchQuery) runOne(ctx context.Context, c *client.Client, req *runnelv1.RunQueryRequest) error {
	result, err := c.Queries().RunQuery(ctx, req)
	if err != nil {
		return err
	}
	warn := sync.OnceFunc(func() {
		header, _ := result.Header() // it has arrived, because a part of the result has
		for _, warning := range header.Get(wire.Warning) {
			fmt.Fprintln(q.Err, "warning:", unescapeHeader(warning))
		}
	})
	// On a terminal, warnings follow the rows so that they stay in view. A pipe may close before the last row.
	early := !cli.Terminal(q.Out)
	s, err := sqltext.PrintResult(q.Out, q.Config.Output, func() (*runnelv1.RunQueryResponse, error) {
		part, err := result.Recv()
		if err == nil && early {
			warn()
		}
		return part, err
	})
	if err != nil {
		return err
	}
	warn()
	q.printWarnings(s)
	if cli.Terminal(q.Err) {
		fmt.Fprintln(q.Err, "--", describe(s))
	}
	return nil
}

func (q *batchQuery) printWarnings(s *runnelv1.QuerySummary) {
	for _, warning := range s.GetWarnings() {
		fmt.Fprintln(q.Err, "warning:", warning)
	}
}

func describe(s *runnelv1.QuerySummary) string {
	summary := "done"
	if s.GetRows() > 0 {
		summary = cli.Plural(s.GetRows(), "row")
	} else if s.GetWrittenRows() > 0 {
		summary = cli.Plural(s.GetWrittenRows(), "row") + " written"
	}
	if summary += " in " + cli.Took(time.Duration(s.GetElapsedMs())*time.Millisecond); s.GetScannedBytes() > 0 {
		summary += ", " + cli.Size(int64(s.GetScannedBytes())) + " scanned"
	}
	return summary
}

var headerEscape = regexp.MustCompile(`\\u[0-9a-f]{4}|\\U[0-9a-f]{8}`)

// unescapeHeader restores the printable characters that the node has escaped, because a header holds only ASCII.
func unescapeHeader(text string) string {
	return headerEscape.ReplaceAllStringFunc(text, func(escape string) string {
		if r, _, _, err := strconv.UnquoteChar(escape, 0); err == nil && strconv.IsPrint(r) {
			return string(r)
		}
		return escape
	})
}
