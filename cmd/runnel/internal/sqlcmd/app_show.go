package sqlcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/cmd/runnel/internal/sqltext"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func listApps(ctx context.Context, c *client.Client) ([]sqltext.Application, error) {
	apps := []sqltext.Application{}
	for after, more := "", true; more; more = after != "" {
		page, err := c.SQL().ListApplications(ctx, &runnelv1.ListApplicationsRequest{After: after})
		if err != nil {
			return nil, err
		}
		apps = append(apps, lists.Map(page.GetApplications(), sqltext.ApplicationOf)...)
		after = page.GetNext()
	}
	return apps, nil
}

func newAppList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, apps, "table", "json")
	cmd := &cobra.Command{
		Use: "list", Short: "List applications with their status, lag and rates", Args: cobra.NoArgs,
		Long: `List the applications in all regions, or in that of --region. If the cluster runs with --auth strict, the command lists
only those of your access key's account, in one region.`,
		Example: "  runnel app list\n  runnel app list --region eu-central-1 --output json",
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		apps, err := listApps(ctx, c)
		if err != nil {
			return err
		}
		none := `There are no applications. Create one with "runnel app create".`
		return remote.List(r, apps, none, []string{"NAME", "STATUS", "SOURCE", "LAG", "IN/S", "OUT/S", "ERRORS", "PROBLEM"}, func(t *cli.Table, a sqltext.Application) {
			cells := []any{a.Name, a.Status, cmp.Or(a.Source, "-"), "-", "-", "-", "-", cmp.Or(a.StopReason, strings.Join(a.Problems, "; "), "-")}
			if now := a.Activity; now != nil {
				copy(cells[3:], []any{cli.Took(time.Duration(now.LagMs) * time.Millisecond), fmt.Sprintf("%.1f", now.InputRate), fmt.Sprintf("%.1f", now.OutputRate), cli.Number(now.ErrorRows)})
			}
			t.Row(cells...)
		})
	})
}

func newAppDescribe(std cli.Stdio) *cobra.Command {
	r := remote.New(std, apps, "table", "json", "sql")
	cmd := &cobra.Command{
		Use: "describe NAME", Short: "Show an application's status, problems, streams and code", Args: appName,
		Example: "  runnel app describe revenue\n  runnel app describe revenue --output sql > revenue.sql",
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		d, err := describeApp(ctx, c, args[0])
		if err != nil {
			return err
		}
		a := sqltext.ApplicationOf(d.GetApplication())
		if a.Activity == nil { // otherwise the running application reports them
			a.Problems = d.GetWarnings()
		}
		for _, e := range d.GetErrors() {
			a.Problems = append(a.Problems, "invalid code: "+sqltext.Message(e))
		}
		switch r.Config.Output {
		case "json":
			return cli.PrintJSON(std.Out, a)
		case "sql":
			_, err = io.WriteString(std.Out, a.Code)
			return err
		}
		return printApp(std.Out, &a, d.GetStreams())
	})
}

func printApp(w io.Writer, a *sqltext.Application, streams []*runnelv1.SqlStream) error {
	t := cli.NewTable(w)
	t.Optional("name", a.Name)
	t.Optional("arn", a.ARN)
	t.Optional("description", a.Description)
	t.Optional("status", a.Status)
	t.Optional("stopped because", a.StopReason)
	t.Row("version", fmt.Sprintf("%d, of %s", a.Version, cli.Moment(a.Updated)))
	t.Optional("rowtime", a.Rowtime)
	t.Optional("source", a.Source)
	t.Optional("preprocessor", a.Preprocessor)
	if a.Reference != nil {
		t.Row("reference", a.Reference.Table+" from "+a.Reference.Object)
	}
	for _, o := range a.Outputs {
		t.Row("output", o.Stream+" to "+o.Destination+" as "+o.Format)
	}
	if now := a.Activity; now != nil {
		t.Optional("node", now.Node) // a single node has no name
		t.Row("lag", cli.Took(time.Duration(now.LagMs)*time.Millisecond))
		t.Row("read", fmt.Sprintf("%s, %.1f/s", cli.Plural(now.InputRecords, "record"), now.InputRate))
		t.Row("written", fmt.Sprintf("%s, %.1f/s", cli.Plural(now.OutputRows, "row"), now.OutputRate))
		t.Row("rejected", fmt.Sprintf("%s, %.1f/s", cli.Plural(now.ErrorRows, "row"), now.ErrorRate))
		for _, cut := range now.Cuts {
			t.Row("cut", cli.Plural(cut.Values, "value")+" too long for "+cut.Place)
		}
		if len(now.IgnoredMembers) > 0 {
			t.Row("ignored", strings.Join(now.IgnoredMembers, ", ")+"; add members to the schema with --column")
		}
		t.Row("state", cli.Size(now.StateBytes))
	}
	for _, problem := range a.Problems {
		t.Row("problem", problem)
	}
	t.Row()
	t.Row("STREAM", "COLUMNS")
	for _, s := range streams {
		if s.GetName() != errorStream {
			t.Row(s.GetName(), sqltext.Columns(s.GetColumns()))
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\n%s\n", strings.ReplaceAll(strings.TrimSpace(a.Code), "\r\n", "\n"))
	return err
}

type appTail struct {
	*remote.Remote
	limit, shown int
	stream       *runnelv1.SqlStream
	printer      *sqltext.Printer
	connected    bool
}

func newAppTail(std cli.Stdio) *cobra.Command {
	t := &appTail{Remote: remote.New(std, apps, "table", "json", "csv", sqltext.SafeCSV)}
	t.Settings.Add(config.Setting{Name: "limit", Usage: "exit after this many `ROWS`; 0 means no limit", Default: "0", Parse: config.Int(&t.limit, 0, 1<<31-1)})
	cmd := &cobra.Command{
		Use: "tail NAME [STREAM]", Short: "Print the rows of a running application as they are produced", Args: cobra.RangeArgs(1, 2),
		Long: `Print the new rows of an in-application stream: by default that of the first output, or else DESTINATION_SQL_STREAM or
the last one created. A tail never slows the application. It skips rows if it falls behind, and it can miss or repeat rows
when the application restarts. To see every row exactly once, read an output with "runnel tail".`,
		Example: "  runnel app tail revenue\n  runnel app tail revenue error_stream --output json",
	}
	return t.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		for {
			err := t.follow(ctx, c, &runnelv1.TailApplicationRequest{Application: args[0], SqlStream: strings.Join(args[1:], "")})
			if err == nil || ctx.Err() != nil || t.printer == nil || stream.CodeOf(err) != stream.CodeUnavailable {
				return cli.QuietInterrupt(ctx, err)
			}
			if t.connected {
				fmt.Fprintf(std.Err, "-- reconnecting: %v\n", err)
			}
			t.connected = false
			time.Sleep(250 * time.Millisecond)
		}
	})
}

func (t *appTail) follow(ctx context.Context, c *client.Client, req *runnelv1.TailApplicationRequest) error {
	events, err := c.SQL().TailApplication(ctx, req)
	for err == nil && (t.limit == 0 || t.shown < t.limit) {
		var event *runnelv1.TailApplicationResponse
		event, err = events.Recv()
		for _, s := range event.GetStarted().GetStreams() {
			if t.connected = true; !proto.Equal(s, t.stream) {
				t.stream, t.printer = s, sqltext.NewPrinter(t.Out, t.Config.Output, s.GetColumns(), true)
			}
			fmt.Fprintf(t.Err, "-- showing new rows of %s\n", s.GetName())
		}
		if skipped := event.GetRows().GetSkipped(); skipped > 0 {
			fmt.Fprintf(t.Err, "-- skipped %s\n", cli.Plural(skipped, "row"))
		}
		if rows := event.GetRows().GetRows(); len(rows) > 0 && t.printer != nil {
			if t.limit > 0 {
				rows = rows[:min(len(rows), t.limit-t.shown)]
			}
			t.shown += len(rows)
			err = t.printer.Print(rows)
		}
	}
	return err
}
