package streamcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/captext"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newStreamDescribe(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream, "table", "json")
	cmd := &cobra.Command{
		Use:     "describe NAME",
		Short:   "Describe a stream and its shards",
		Example: "  runnel stream describe orders\n  runnel stream describe orders --output json | jq '.shards[].id'",
		Args:    remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		info, err := c.DescribeStream(ctx, args[0])
		if err != nil {
			return err
		}
		view := viewWithCompression(ctx, c, info)
		stored, _ := c.Caps().GetStreamSize(ctx, &runnelv1.GetStreamSizeRequest{Stream: info.Name}) // an older node has no sizes
		view.Storage = captext.StorageOf(stored.GetSize())
		view.AccountCap = captext.CapOf(stored.GetAccountCap())
		if hidden, ok := newestKept(ctx, c, args[0], false); ok {
			view.HiddenRecords = new(viewOfKept(hidden))
		}
		if info.Status == client.StatusActive || info.Status == client.StatusUpdating {
			shards, err := c.ListShards(ctx, args[0], client.ShardFilter{})
			if err != nil {
				return err
			}
			view.Shards = lists.Map(shards, viewOfShard)
		}
		if r.JSON() {
			return cli.PrintJSON(r.Out, view)
		}
		return describe(r, view)
	})
}

func describe(r *remote.Remote, v StreamView) error {
	t := cli.NewTable(r.Out)
	t.Row("name", v.Name)
	t.Row("arn", v.ARN)
	t.Row("status", v.Status)
	t.Row("mode", v.Mode)
	t.Row("created", v.Created)
	t.Row("retention", cli.Hours(v.RetentionHours))
	if v.Protected {
		t.Row("protected", "from deletion and retention cuts")
	}
	if h := v.HiddenRecords; h != nil {
		t.Row("hidden records", fmt.Sprintf("of a retention of %s, kept until %s", cli.Hours(h.RetentionHours), h.Until))
	}
	t.Row("max record size", cli.Size(int64(v.MaxRecordBytes)))
	if v.WarmMiBps > 0 {
		t.Row("warm throughput", fmt.Sprintf("%d MiB/s", v.WarmMiBps))
	}
	t.Row("distribution", v.Distribution)
	t.Row("open shards", v.OpenShards)
	t.Row("compression", v.Compression)
	v.Describe(t)
	if err := t.Flush(); err != nil || len(v.Shards) == 0 {
		return err
	}
	fmt.Fprintln(r.Out)
	t = cli.NewTable(r.Out, "SHARD", "STATE", "HASH KEYS", "FROM", "OPENED", "CLOSED")
	for _, s := range v.Shards {
		parents := slices.DeleteFunc([]string{s.Parent, s.AdjacentParent}, func(id string) bool { return id == "" })
		t.Row(s.ID, s.State, s.StartHashKey+" to "+s.EndHashKey, strings.Join(parents, " + "), s.Opened, s.Closed)
	}
	return t.Flush()
}
