package streamcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/stream"
)

func newStreamCreate(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Resource{Regional: true}, "table", "json")
	var shards int
	var retention time.Duration
	var ifNotExists bool
	var set streamSettings
	shardsSet := shardCount(&shards, "`NUMBER` of shards of a provisioned stream (default: 1); not allowed with --mode on-demand", "")
	shardsSet.Parse = cli.OptionalValue(shardsSet.Parse)
	r.Settings.Add(shardsSet)
	set.add(r.Settings)
	r.Settings.Add(config.Setting{
		Name: "retention", Usage: "retention period, a `DURATION` of whole hours from 24h to 365d", Default: "24h", Parse: hours(&retention),
	})
	r.Settings.AddSwitch("if-not-exists", "succeed if the stream already exists, even with different settings", &ifNotExists)
	r.AddWait("the stream is ACTIVE")
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a stream",
		Long: `Create a stream and wait until it is ACTIVE. By default it is provisioned, has one shard and accepts records of up
to 1 MiB.

A name has 1 to 128 letters, digits, dots, hyphens and underscores.`,
		Example: `  runnel stream create orders
  runnel stream create orders --shards 4 --retention 7d
  runnel stream create clicks --mode on-demand --max-record-size 10MiB
  runnel stream create orders --if-not-exists --output json`,
		Args: remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		name := args[0]
		err := c.CreateStream(ctx, name, client.StreamSpec{
			Shards: shards, RetentionHours: int(retention.Hours()), Mode: set.mode, MaxRecordKiB: set.maxRecordKiB,
			WarmMiBps: max(set.warmMiBps, 0), AutoKeys: set.distribution == "auto", Compression: client.Compression(set.compression),
		})
		existed := err != nil && stream.CodeOf(err) == stream.CodeInUse
		switch {
		case existed && !ifNotExists:
			return &cli.Failure{Code: cli.ExitInUse, Err: err, Hint: `Add --if-not-exists to accept the existing stream, or run "runnel stream describe ` + name + "\"."}
		case err != nil && !existed:
			return err
		}
		info, err := afterChange(ctx, r, c, name)
		if err != nil {
			return err
		}
		did := "created"
		if existed {
			did = "already exists"
		}
		view := viewWithCompression(ctx, c, info)
		return r.Result(view, "stream %s %s: %s, %s, retention %d hours%s",
			name, did, info.Status, cli.Plural(info.OpenShards, "shard"), info.RetentionHours, set.compressionNote(view))
	})
}

// hours takes a retention: whole hours within the limits.
func hours(p *time.Duration) func(string) error {
	parse := config.Duration(p, stream.MinRetentionHours*time.Hour, stream.MaxRetentionHours*time.Hour)
	return func(text string) error {
		if err := parse(text); err != nil {
			return err
		}
		if p.Truncate(time.Hour) != *p {
			return fmt.Errorf("%s is not a whole number of hours", text)
		}
		return nil
	}
}
