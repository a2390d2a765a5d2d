// Package sqlcmd holds the commands of streaming SQL.
package sqlcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/cmd/runnel/internal/sqltext"
	"github.com/runnel-io/runnel/internal/config"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	errorStream = "error_stream"
	// rejectionsShown is the number of rejected rows that a query describes; it counts the others.
	rejectionsShown = 5
)

type sqlQuery struct {
	sqlFlags
	from, stream string
	noFollow     bool
	limit        int
}

// SQL returns "runnel sql".
func SQL(std cli.Stdio) *cobra.Command {
	q := &sqlQuery{sqlFlags: sqlFlags{Remote: remote.New(std, remote.Resource{NoHint: remote.FixedLimits}, "table", "json", "csv", sqltext.SafeCSV)}}
	q.Settings.Add(config.Setting{
		Name: "from", Usage: "`PLACE` to start from: horizon, latest, a date or time (ISO 8601, UTC unless it has a zone), or a duration ago (10m, 2d) (default: latest, or horizon with --no-follow)",
		Parse: cli.AnyText(&q.from),
	})
	q.Settings.AddSwitch("no-follow", "exit after the records stored so far, closing the windows that are still open", &q.noFollow)
	q.Settings.Add(config.Setting{Name: "limit", Usage: "exit after this many `ROWS`; 0 means no limit", Default: "0", Parse: config.Int(&q.limit, 0, 1<<31-1)})
	cmd := &cobra.Command{
		Use: "sql [QUERY]", Short: "Run a streaming SQL query and print its results as they arrive", GroupID: "use",
		Long: `Run a query on the stream or delivery stream that its FROM clause names, and print the results until interrupted. The
schema is discovered from JSON or CSV records. Put a name such as "web-logs" in double quotes.

With --source, the SQL may also be the code of a whole application. Nothing is stored and no output is written; use
"runnel app" for that.

--output json prints one object per line. Rejected rows are reported on standard error.`,
		Example: `  runnel sql 'SELECT STREAM * FROM orders WHERE price > 100'
  runnel sql --from 1h 'SELECT STREAM item, SUM(price) AS total FROM orders GROUP BY item, FLOOR(ROWTIME TO MINUTE)'
  runnel sql --no-follow --output csv --column 'price DECIMAL(10,2)' 'SELECT STREAM * FROM orders' > orders.csv
  runnel sql --file revenue.sql --source orders`,
		Args: func(_ *cobra.Command, args []string) error {
			if q.code = strings.Join(args, " "); len(args) > 1 || strings.TrimSpace(q.code) == "" && q.file == "" {
				return cli.Usage("specify one query in quotes, as in 'SELECT STREAM * FROM orders', or a file with --file")
			}
			return nil
		},
	}
	q.add(cmd, "arrival")
	cmd.Flags().StringVar(&q.stream, "show", "", "in-application `STREAM` to print, such as error_stream (default: the query's result, DESTINATION_SQL_STREAM, or the last one created)")
	return q.Bind(cmd, q.run)
}

// sqlPosition parses --from. It returns nil for "".
func sqlPosition(text string) (*runnelv1.SqlPosition, error) {
	switch strings.ReplaceAll(strings.ToLower(text), "_", "-") {
	case "":
		return nil, nil
	case "horizon", "trim-horizon", "earliest":
		return &runnelv1.SqlPosition{Kind: runnelv1.SqlPosition_KIND_TRIM_HORIZON}, nil
	case "latest", "now":
		return &runnelv1.SqlPosition{Kind: runnelv1.SqlPosition_KIND_NOW}, nil
	case "last-stopped", "last-stopped-point":
		return &runnelv1.SqlPosition{Kind: runnelv1.SqlPosition_KIND_LAST_STOPPED_POINT}, nil
	}
	if at, ok := remote.ParseTime(text, time.Now()); ok {
		return &runnelv1.SqlPosition{Kind: runnelv1.SqlPosition_KIND_AT_TIMESTAMP, TimestampMs: at.UnixMilli()}, nil
	}
	return nil, cli.Usage("--from: invalid position %q; use horizon, latest, a time like 2026-11-26T08:00:00Z, or a duration like 10m", text)
}

func (q *sqlQuery) run(ctx context.Context, c *client.Client, _ []string) (err error) {
	req := &runnelv1.PreviewSqlRequest{Definition: &runnelv1.SqlDefinition{}, UntilCaughtUp: q.noFollow, MaxRows: uint64(q.limit), Region: q.Region}
	if q.from == "" && q.noFollow {
		q.from = "horizon"
	}
	if req.From, err = sqlPosition(q.from); err != nil {
		return err
	}
	if err := q.apply(ctx, c, req.Definition); err != nil {
		return err
	}
	if req.Columns = q.columns; q.stream != "" {
		req.Streams = []string{q.stream, errorStream}
	}
	events, err := c.SQL().PreviewSql(ctx, req)
	if err != nil {
		return err
	}
	return cli.QuietInterrupt(ctx, q.print(events, req.Definition))
}

func (q *sqlQuery) print(events runnelv1.SqlService_PreviewSqlClient, d *runnelv1.SqlDefinition) error {
	var printer *sqltext.Printer
	var streams []*runnelv1.SqlStream // the one to print, and last error_stream
	rejected, losses := 0, lossReporter{Remote: q.Remote, reported: map[string]uint64{}}
	defer losses.printTotals()
	defer func() {
		if rejected > rejectionsShown {
			fmt.Fprintf(q.Err, "-- %s rows were rejected in all\n", cli.Number(rejected))
		}
	}()
	for {
		event, err := events.Recv()
		switch rows := event.GetRows(); {
		case errors.Is(err, io.EOF) && printer != nil:
			return printer.Print(nil) // the header of an empty result
		case err != nil && printer != nil && stream.CodeOf(err) == stream.CodeUnavailable:
			return &cli.Failure{Code: cli.ExitUnavailable, Err: err, Hint: "The query was cut off. Run it again, with --from to include the records since."}
		case err != nil:
			return err
		case event.GetWaiting() != "":
			fmt.Fprintf(q.Err, "-- %s\n", event.GetWaiting())
		case event.GetInput() != nil:
			d.Input = event.GetInput()
		case event.GetError() != nil:
			return q.codeError(d, event.GetError())
		case event.GetProgress() != nil:
			losses.update(event.GetProgress())
		case len(event.GetStarted().GetStreams()) > 0:
			streams = event.GetStarted().GetStreams()
			printer = sqltext.NewPrinter(q.Out, q.Config.Output, streams[0].GetColumns(), true)
			printNotes(q.Remote, event.GetStarted().GetNotes()...)
			q.announce(d.GetInput())
		case printer != nil && rows.GetStream() == streams[0].GetName():
			if err := printer.Print(rows.GetRows()); err != nil {
				return err
			}
		case printer != nil:
			for _, row := range rows.GetRows() {
				if rejected++; rejected <= rejectionsShown {
					fmt.Fprintf(q.Err, "-- rejected: %s\n", sqltext.Rejection(streams[len(streams)-1].GetColumns(), row))
				}
				if rejected == 1 {
					fmt.Fprintf(q.Err, "-- at most %d rejected rows are shown; --show error_stream prints all, and --column 'NAME DOUBLE' changes a type\n", rejectionsShown)
				}
			}
		}
	}
}

// lossReporter prints each kind of loss when it first occurs, and the totals that have grown since.
type lossReporter struct {
	*remote.Remote
	last     *runnelv1.SqlProgress
	reported map[string]uint64 // by the place of a cut or the path of a member
}

func (l *lossReporter) update(p *runnelv1.SqlProgress) {
	l.last = p
	for _, path := range p.GetIgnoredMembers() {
		if l.reported[path]++; l.reported[path] == 1 {
			printNotes(l.Remote, fmt.Sprintf("member %s was not in the sample and is ignored; --column 'NAME TYPE %[1]s' adds it", path))
		}
	}
	for _, cut := range p.GetCuts() {
		if l.reported[cut.GetPlace()] == 0 {
			l.printCut(cut)
		}
	}
}

func (l *lossReporter) printCut(cut *runnelv1.SqlCut) {
	l.reported[cut.GetPlace()] = cut.GetValues()
	printNotes(l.Remote, fmt.Sprintf("cut: %s too long for %s", cli.Plural(cut.GetValues(), "value"), cut.GetPlace()))
}

func (l *lossReporter) printTotals() {
	for _, cut := range l.last.GetCuts() {
		if cut.GetValues() > l.reported[cut.GetPlace()] {
			l.printCut(cut)
		}
	}
}

// announce tells a person at a terminal what the query reads, because its first row may take long.
func (q *sqlQuery) announce(in *runnelv1.SqlInput) {
	if !cli.Terminal(q.Err) {
		return
	}
	fmt.Fprintf(q.Err, "-- %s: %s\n", sqltext.ResourceName(in.GetSource()), sqltext.Columns(in.GetSchema().GetColumns()))
	if q.from == "" {
		fmt.Fprintln(q.Err, "-- waiting for new records; add --from horizon to include stored ones, or press Ctrl-C to stop")
	}
}
