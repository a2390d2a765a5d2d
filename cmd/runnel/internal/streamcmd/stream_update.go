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
)

func newStreamUpdate(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream, "table", "json")
	var set streamSettings
	var retention time.Duration
	set.add(r.Settings)
	r.Settings.Add(config.Setting{
		Name: "retention", Usage: "retention period, a `DURATION` of whole hours from 24h to 365d", Default: "", Parse: cli.OptionalValue(hours(&retention)),
	})
	r.AddWait("the stream is ACTIVE again")
	cmd := &cobra.Command{
		Use:   "update NAME",
		Short: "Change settings of a stream",
		Long: `Change the given settings of a stream and keep the others. Puts and reads continue during the change. Use "runnel
stream reshard" to change the number of shards.`,
		Example: `  runnel stream update orders --mode on-demand
  runnel stream update orders --compression small
  runnel stream update orders --max-record-size 10MiB --retention 168h`,
		Args: remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		steps := set.steps(c, args[0])
		if retention != 0 {
			steps = append(steps, func(ctx context.Context) error { return c.SetRetention(ctx, args[0], int(retention.Hours())) })
		}
		if len(steps) == 0 {
			return cli.Usage(`specify a setting to change; see "runnel stream update --help"`)
		}
		if err := set.update(ctx, r, c, args[0], steps); err != nil || retention == 0 {
			return err
		}
		if d, ok := newestKept(ctx, c, args[0], false); ok {
			_, _ = fmt.Fprintf(r.Err, "a retention cut hides older records; to bring them back before %s, run \"runnel stream restore-retention %s\"\n",
				cli.Moment(d.Until), args[0])
		}
		return nil
	})
}

// steps are the changes, in an order in which each is allowed after those before: some
// settings are of on-demand streams only.
func (s *streamSettings) steps(c *client.Client, name string) (steps []func(context.Context) error) {
	if s.compression != "" { // first, so that nothing changes if the cluster is not finalized
		steps = append(steps, func(ctx context.Context) error { return c.SetCompression(ctx, name, client.Compression(s.compression)) })
	}
	mode := func(ctx context.Context) error { return c.SetMode(ctx, name, s.mode) }
	if s.mode == client.OnDemand {
		steps = append(steps, mode)
	}
	if s.maxRecordKiB != 0 {
		steps = append(steps, func(ctx context.Context) error { return c.SetMaxRecord(ctx, name, s.maxRecordKiB) })
	}
	if s.warmMiBps >= 0 {
		steps = append(steps, func(ctx context.Context) error { return c.SetWarmThroughput(ctx, name, s.warmMiBps) })
	}
	if s.distribution != "" {
		steps = append(steps, func(ctx context.Context) error { return c.SetAutoKeys(ctx, name, s.distribution == "auto") })
	}
	if s.mode == client.Provisioned {
		steps = append(steps, mode)
	}
	return steps
}

// update makes one change after the other: while a stream is UPDATING it takes no other.
func (s *streamSettings) update(ctx context.Context, r *remote.Remote, c *client.Client, name string, steps []func(context.Context) error) error {
	for i, step := range steps {
		if i > 0 {
			if _, err := waitActive(ctx, r, c, name); err != nil {
				return err
			}
		}
		if err := step(ctx); err != nil {
			return err
		}
	}
	info, err := afterChange(ctx, r, c, name)
	if err != nil {
		return err
	}
	view := viewWithCompression(ctx, c, info)
	return r.Result(view, "stream %s: %s, %s, %s%s", name, info.Mode, cli.Plural(info.OpenShards, "open shard"), info.Status, s.compressionNote(view))
}
