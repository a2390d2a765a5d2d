package querycmd

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const chartTypePrefix = "CHART_TYPE_"

var charts = remote.Resource{ListHint: `Run "runnel chart list" to list the charts.`}

// Chart returns "runnel chart".
func Chart(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "chart", Short: "Manage the charts on the web console's dashboard", GroupID: "use",
		Example: `  runnel chart save 'Orders per day' --file orders.sql --type bar
  runnel chart list`,
	}
	cmd.AddCommand(newChartSave(std), newChartList(std), newChartDelete(std))
	return cmd
}

func newChartSave(std cli.Stdio) *cobra.Command {
	q, chart := &queryFlags{Remote: remote.New(std, remote.Resource{ListHint: charts.ListHint, NoHint: remote.FixedLimits}, "table", "json")}, &runnelv1.Chart{}
	cmd := &cobra.Command{
		Use: "save TITLE [SQL]", Short: "Create or replace a chart", Args: cobra.RangeArgs(1, 2),
		Long:    "Save a query as a chart. The query does not run now: the dashboard runs it with the rights of each viewer.",
		Example: `  runnel chart save 'Orders per day' 'SELECT day, count(*) AS orders FROM shop.orders GROUP BY day' --type bar`,
	}
	q.add(cmd)
	kind := cmd.Flags().String("type", "line", "`TYPE` of the chart: line, bar, scatter, map or table")
	from := cmd.Flags().String("from", "", "read only the last `DURATION` of --stream, such as 15m (default: all records)")
	cmd.Flags().StringVar(&chart.X, "x", "", "`COLUMN` on the horizontal axis (default: the first column); on a map, the longitude")
	cmd.Flags().StringSliceVar(&chart.Y, "y", nil, "comma-separated `COLUMNS` on the vertical axis (default: all other numeric columns); on a map, the latitude")
	cmd.Flags().StringVar(&chart.Series, "series", "", "`COLUMN` whose values split the rows into series")
	cmd.Flags().StringSliceVar(&chart.NumberColumns, "as-number", nil, "comma-separated `COLUMNS` whose text is read as a number")
	cmd.Flags().StringSliceVar(&chart.TimeColumns, "as-time", nil, "comma-separated `COLUMNS` that are read as a time, such as Unix time")
	return q.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		statements, err := q.statements(args[1:])
		chart.Type = runnelv1.ChartType(runnelv1.ChartType_value[chartTypePrefix+strings.ToUpper(*kind)])
		switch err = cmp.Or(err, cli.CheckUTF8(args[0], chart.X, chart.Series), cli.CheckUTF8(slices.Concat(chart.Y, chart.NumberColumns, chart.TimeColumns)...)); {
		case err != nil:
			return err
		case cmd.Flags().Changed("warehouse") && q.warehouse == "":
			return cli.Usage("--warehouse needs a name")
		case len(statements) > 1:
			return cli.Usage("a chart has one statement, not %d", len(statements))
		case chart.Type == runnelv1.ChartType_CHART_TYPE_UNSPECIFIED:
			return cli.Usage("--type: invalid type %q; use line, bar, scatter, map or table", *kind)
		case *from != "":
			last, err := config.ParseDuration(*from)
			if err != nil || last < time.Second || q.stream == "" {
				return cli.Usage("--from needs --stream and a duration of at least 1s, such as 15m")
			}
			chart.StreamSeconds = uint32(min(last.Seconds(), math.MaxUint32))
		}
		chart.Name, chart.Sql, chart.Database, chart.Workgroup, chart.Stream = args[0], statements[0], q.database, q.workgroup, q.stream
		if chart.Warehouse = q.warehouse; q.warehouse != "" {
			// An older node lists no warehouses. It would save a chart of the catalog instead.
			list, err := c.Queries().ListCharts(ctx, &runnelv1.ListChartsRequest{Region: q.Region})
			if err != nil && stream.CodeOf(err) != stream.CodeAccessDenied {
				return err
			}
			if err == nil && !slices.Contains(list.GetWarehouses(), strings.ToLower(q.warehouse)) {
				return cli.Usage("--warehouse: the node has no warehouse %q that you may query", q.warehouse)
			}
		}
		_, err = c.Queries().PutChart(ctx, &runnelv1.PutChartRequest{Region: q.Region, Chart: chart})
		if err == nil && hasConversions(chart) {
			err = checkConversions(ctx, c, q.Region, chart.Name)
		}
		return q.Done(err, "Saved chart %q to the console's dashboard.", chart.Name)
	})
}

func hasConversions(chart *runnelv1.Chart) bool {
	return len(chart.GetNumberColumns())+len(chart.GetTimeColumns()) > 0
}

// checkConversions returns an error if an older node has dropped the fields that it does not know.
func checkConversions(ctx context.Context, c *client.Client, region, name string) error {
	list, _ := c.Queries().ListCharts(ctx, &runnelv1.ListChartsRequest{Region: region}) // saving does not need this permission
	for _, saved := range list.GetCharts() {
		if saved.GetName() == name && !hasConversions(saved) {
			return stream.Errorf(stream.CodeInvalidArgument, "the chart was saved without --as-number and --as-time, which the node does not support; upgrade it")
		}
	}
	return nil
}

func newChartList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, charts, "table", "json")
	cmd := &cobra.Command{Use: "list", Short: "List the charts", Example: "  runnel chart list", Args: cobra.NoArgs}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		list, err := c.Queries().ListCharts(ctx, &runnelv1.ListChartsRequest{Region: r.Region})
		if err != nil {
			return err
		}
		views := []map[string]any{}
		for _, chart := range list.GetCharts() {
			views = append(views, map[string]any{
				"title": chart.Name, "type": strings.ToLower(strings.TrimPrefix(chart.Type.String(), chartTypePrefix)), "sql": chart.Sql,
				"database": chart.Database, "workgroup": chart.Workgroup, "stream": chart.Stream, "streamSeconds": chart.StreamSeconds,
				"x": chart.X, "y": append([]string{}, chart.Y...), "series": chart.Series, "warehouse": chart.Warehouse,
				"asNumber": append([]string{}, chart.NumberColumns...), "asTime": append([]string{}, chart.TimeColumns...),
			})
		}
		if r.JSON() {
			return cli.PrintJSON(std.Out, views)
		}
		t := cli.NewTable(std.Out, "TITLE", "TYPE", "SQL")
		for i, chart := range list.GetCharts() {
			t.Row(chart.Name, views[i]["type"], strings.Join(strings.Fields(chart.Sql), " "))
		}
		return t.Flush()
	})
}

func newChartDelete(std cli.Stdio) *cobra.Command {
	r := remote.New(std, charts, "table", "json")
	cmd := &cobra.Command{Use: "delete TITLE", Short: "Delete a chart", Example: "  runnel chart delete 'Orders per day'", Args: cobra.ExactArgs(1)}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if err := cli.CheckUTF8(args[0]); err != nil {
			return err
		}
		_, err := c.Queries().DeleteChart(ctx, &runnelv1.DeleteChartRequest{Region: r.Region, Name: args[0]})
		return r.Done(err, "Deleted chart %q.", args[0])
	})
}
