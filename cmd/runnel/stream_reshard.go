package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
)

func newStreamReshard(std stdio) *cobra.Command {
	r := newRemote(std, "table", "json")
	var shards int
	var wait waitSettings
	r.settings.Add(shardCount(&shards, "target `NUMBER` of open shards", ""))
	wait.add(r.settings, "the stream is ACTIVE again")
	cmd := &cobra.Command{
		Use:   "reshard NAME --shards N",
		Short: "Change the number of open shards of a stream",
		Long: `Split and merge shards until the stream has N open shards of equal size. N must be between half and twice the
current number. Puts and reads continue during resharding, and closed shards stay readable until their records
expire.`,
		Example: "  runnel stream reshard orders --shards 8",
		Args:    streamName,
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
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
			if wait.wait {
				info, err = r.waitActive(ctx, c, name, wait)
			} else {
				info, err = c.DescribeStream(ctx, name)
			}
			if err != nil {
				return err
			}
		}
		if r.json() {
			return printJSON(r.std.out, viewOf(info))
		}
		if before == shards {
			r.say("stream %s already has %s", name, plural(shards, "open shard"))
		} else {
			r.say("stream %s: from %s to %d, %s", name, plural(before, "open shard"), shards, info.Status)
		}
		return nil
	})
}
