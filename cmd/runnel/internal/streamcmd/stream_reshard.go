package streamcmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
)

func newStreamReshard(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream, "table", "json")
	var shards int
	r.Settings.Add(shardCount(&shards, "target `NUMBER` of open shards", ""))
	r.AddWait("the stream is ACTIVE again")
	cmd := &cobra.Command{
		Use:   "reshard NAME --shards N",
		Short: "Change the number of open shards of a stream",
		Long: `Split and merge shards until the stream has N open shards of equal size. N must be between half and twice the
current number. Puts and reads continue during resharding, and closed shards stay readable until their records
expire.`,
		Example: "  runnel stream reshard orders --shards 8",
		Args:    remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		name := args[0]
		info, err := c.DescribeStream(ctx, name)
		if err != nil {
			return err
		}
		before := info.OpenShards
		if info.Status != client.StatusActive || before != shards {
			if before, err = c.UpdateShardCount(ctx, name, shards); err != nil {
				return err
			}
			if info, err = afterChange(ctx, r, c, name); err != nil {
				return err
			}
		}
		if before == shards {
			return r.Result(viewOf(info), "stream %s already has %s", name, cli.Plural(shards, "open shard"))
		}
		return r.Result(viewOf(info), "stream %s: from %s to %d, %s", name, cli.Plural(before, "open shard"), shards, info.Status)
	})
}
