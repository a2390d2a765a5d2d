// Package tablecmd holds the "runnel table" commands.
package tablecmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

var tables = remote.Resource{Regional: true, ListHint: `Run "runnel table list" to list the tables, and select a region with --region.`}

// New returns "runnel table".
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "table",
		Short:   "List DynamoDB tables and read their items",
		GroupID: "use",
		Long: `List and read the tables that nodes serve through the DynamoDB API. To create or change one, use the AWS CLI or an
AWS SDK. For the tables of the Glue Data Catalog, see "runnel schema".`,
		Example: `  runnel table list
  runnel table describe orders
  runnel table scan orders --limit 10
  runnel table get orders ann 1042`,
	}
	cmd.AddCommand(newTableList(std), newTableDescribe(std), newTableScan(std), newTableGet(std))
	return cmd
}

func tableService(c *client.Client) runnelv1.TableServiceClient {
	return runnelv1.NewTableServiceClient(c.ReadConn())
}

func newTableList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, tables, "table", "json")
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List all tables",
		Long: `List the tables in all regions. Use --region to list only one region. Tables outside the cluster's default account
and region are shown as ACCOUNT/REGION/NAME.

If the cluster runs with --auth strict, the command lists only the tables of your access key's account, in one region.
Without --region, it uses the cluster's default region.`,
		Example: "  runnel table list\n  runnel table list --region eu-west-1 --output json",
		Args:    cobra.NoArgs,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		type entry struct {
			Name string `json:"name"`
		}
		entries := []entry{}
		for after, more := "", true; more; more = after != "" {
			page, err := tableService(c).ListTables(ctx, &runnelv1.ListTablesRequest{After: after})
			if err != nil {
				return err
			}
			for _, name := range page.GetTables() {
				entries = append(entries, entry{name})
			}
			after = page.GetNext()
		}
		none := `There are no tables. Create one with "aws dynamodb create-table", or select another region with --region.`
		return remote.List(r, entries, none, []string{"NAME"}, func(t *cli.Table, e entry) {
			t.Row(e.Name)
		})
	})
}

// tableView is a table as --output json shows it.
type tableView struct {
	Name               string       `json:"name"`
	ARN                string       `json:"arn"`
	Created            string       `json:"created"`
	Key                keySchema    `json:"key"`
	Items              int64        `json:"items"`
	Bytes              int64        `json:"bytes"`
	DeletionProtection bool         `json:"deletionProtection"`
	Indexes            []indexView  `json:"indexes"`
	TTLAttribute       string       `json:"ttlAttribute,omitempty"`
	Destination        *captureView `json:"destination,omitempty"`
	DeniedActions      []string     `json:"deniedActions,omitempty"`
}

type indexView struct {
	Name       string    `json:"name"`
	Kind       string    `json:"kind"` // global or local
	Status     string    `json:"status"`
	Key        keySchema `json:"key"`
	Projection string    `json:"projection"`
	Items      int64     `json:"items"`
	Bytes      int64     `json:"bytes"`
}

type captureView struct {
	Stream   string `json:"stream"`
	Backlog  uint64 `json:"backlog"`
	Problems string `json:"problems,omitempty"`
}

// keySchema is the hash key, then the sort key if there is one.
type keySchema []*runnelv1.KeyAttribute

func (k keySchema) String() string {
	var parts []string
	for _, a := range k {
		parts = append(parts, fmt.Sprintf("%s (%s)", a.GetName(), a.GetType()))
	}
	return strings.Join(parts, ", ")
}

func viewOfTable(name string, d *runnelv1.DescribeTableResponse) tableView {
	v := tableView{
		Name: name, ARN: d.GetArn(), Created: cli.Moment(time.UnixMilli(d.GetCreatedMs())), Key: d.GetKey(), Items: d.GetItems(), Bytes: d.GetBytes(),
		DeletionProtection: d.GetDeletionProtection(), Indexes: []indexView{}, TTLAttribute: d.GetTtlAttribute(), DeniedActions: d.GetDeniedActions(),
	}
	for _, x := range d.GetIndexes() {
		index := indexView{Name: x.GetName(), Kind: "global", Status: "ACTIVE", Key: x.GetKey(), Projection: x.GetProjection(), Items: x.GetItems(), Bytes: x.GetBytes()}
		if x.GetLocal() {
			index.Kind = "local"
		}
		if x.GetBackfilling() {
			index.Status = "CREATING"
		}
		v.Indexes = append(v.Indexes, index)
	}
	if to := d.GetDestination(); to != nil {
		v.Destination = &captureView{Stream: to.GetStream(), Backlog: to.GetBacklog(), Problems: to.GetProblems()}
	}
	return v
}

func newTableDescribe(std cli.Stdio) *cobra.Command {
	r := remote.New(std, tables, "table", "json")
	cmd := &cobra.Command{
		Use:     "describe TABLE",
		Short:   "Show a table's key, size, indexes, time to live and change capture",
		Example: "  runnel table describe orders\n  runnel table describe orders --region eu-west-1 --output json",
		Args:    cli.OneArg("specify one table"),
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		d, err := tableService(c).DescribeTable(ctx, &runnelv1.DescribeTableRequest{Table: args[0]})
		if err != nil {
			return err
		}
		v := viewOfTable(args[0], d)
		if r.JSON() {
			return cli.PrintJSON(r.Out, v)
		}
		return v.print(r.Stdio)
	})
}

func (v *tableView) print(std cli.Stdio) error {
	t := cli.NewTable(std.Out)
	t.Row("name", v.Name)
	t.Row("arn", v.ARN)
	t.Row("created", v.Created)
	t.Row("key", v.Key)
	t.Row("size", cli.Plural(v.Items, "item")+", "+cli.Size(v.Bytes))
	if v.DeletionProtection {
		t.Row("deletion protection", "on")
	}
	t.Optional("time to live", v.TTLAttribute)
	if to := v.Destination; to != nil {
		t.Row("change capture", "to stream "+to.Stream+": "+cmp.Or(to.Problems, cli.Plural(to.Backlog, "record")+" waiting"))
	}
	if len(v.Indexes) > 0 {
		t.Row()
		t.Row("INDEX", "KIND", "STATUS", "KEY", "PROJECTION", "ITEMS", "SIZE")
	}
	for _, x := range v.Indexes {
		t.Row(x.Name, x.Kind, x.Status, x.Key, x.Projection, cli.Number(x.Items), cli.Size(x.Bytes))
	}
	err := t.Flush()
	if len(v.DeniedActions) > 0 {
		fmt.Fprintf(std.Err, "Some settings are not shown, because the access key lacks %s.\n", strings.Join(v.DeniedActions, " and "))
	}
	return err
}
