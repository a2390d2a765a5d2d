package tablecmd

import (
	"context"
	"encoding/json"
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newTableScan(std cli.Stdio) *cobra.Command {
	r := remote.New(std, tables, "json")
	req := &runnelv1.ScanTableRequest{}
	var limit int
	r.Settings.Add(config.Setting{Name: "index", Usage: "`NAME` of a secondary index to scan instead of the table", Parse: cli.AnyText(&req.Index)})
	r.Settings.Add(config.Setting{Name: "limit", Usage: "exit after this many `ITEMS`; 0 means no limit", Default: "0", Parse: config.Int(&limit, 0, math.MaxInt32)})
	cmd := &cobra.Command{
		Use:   "scan TABLE",
		Short: "Print the items of a table or index",
		Long: `Print items in DynamoDB JSON, one per line. Items with the same hash key are adjacent and ordered by sort key. A scan
is not a snapshot: it may or may not see writes that happen while it runs.`,
		Example: `  runnel table scan orders --limit 10
  runnel table scan orders --index by-status
  runnel table scan my-kcl-app | jq -r '[.leaseKey.S, .leaseOwner.S, .checkpoint.S] | @tsv'`,
		Args: cli.OneArg("specify one table"),
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		req.Table = args[0]
		for shown := 0; limit == 0 || shown < limit; {
			req.Limit = uint32(max(limit-shown, 0))
			page, err := tableService(c).ScanTable(ctx, req)
			if err != nil {
				return err
			}
			var lines []byte
			for _, item := range page.GetItems() {
				lines = append(append(lines, item...), '\n')
			}
			if _, err := r.Out.Write(lines); err != nil || len(page.GetNext()) == 0 {
				return err
			}
			req.After, shown = page.GetNext(), shown+len(page.GetItems())
		}
		return nil
	})
}

func newTableGet(std cli.Stdio) *cobra.Command {
	r := remote.New(std, tables, "json")
	cmd := &cobra.Command{
		Use:   "get TABLE HASH-KEY [SORT-KEY]",
		Short: "Print one item",
		Long: `Print an item in DynamoDB JSON. Give the key's values as plain text, and binary values in base64. Put -- before a
value that starts with a hyphen. Exit code 9 means that the table or the item does not exist.`,
		Example: `  runnel table get my-kcl-app shardId-000000000000
  runnel table get orders ann 1042`,
		Args: cli.UTF8(cli.Args(2, 3, "specify a table, the value of its hash key, and the value of its sort key if it has one")),
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		resp, err := tableService(c).GetItem(ctx, &runnelv1.GetItemRequest{Table: args[0], Key: args[1:]})
		if err != nil {
			return err
		}
		if len(resp.GetItem()) == 0 {
			return &cli.Failure{Code: cli.ExitNotFound, Err: fmt.Errorf("table %s has no item with the key %q", args[0], args[1:])}
		}
		return cli.PrintJSON(r.Out, json.RawMessage(resp.GetItem()))
	})
}
