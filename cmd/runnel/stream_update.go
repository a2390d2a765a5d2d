package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/domain/config"
)

func newStreamUpdate(std stdio) *cobra.Command {
	r := newRemote(std, "table", "json")
	var set streamSettings
	var retention time.Duration
	var wait waitSettings
	set.add(r.settings)
	r.settings.Add(config.Setting{
		Name: "retention", Usage: "retention period, a `DURATION` of whole hours from 24h to 365d", Default: "", Parse: optionalValue(hours(&retention)),
	})
	wait.add(r.settings, "the stream is ACTIVE again")
	cmd := &cobra.Command{
		Use:   "update NAME",
		Short: "Change settings of a stream",
		Long: `Change the given settings of a stream and keep the others. Puts and reads continue during the change. Use "runnel
stream reshard" to change the number of shards.`,
		Example: `  runnel stream update orders --mode on-demand
  runnel stream update orders --max-record-size 10MiB --retention 168h`,
		Args: streamName,
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		steps := set.steps(c, args[0])
		if retention != 0 {
			steps = append(steps, func(ctx context.Context) error { return c.SetRetention(ctx, args[0], int(retention.Hours())) })
		}
		if len(steps) == 0 {
			return usage(`specify a setting to change; see "runnel stream update --help"`)
		}
		return r.update(ctx, c, args[0], steps, wait)
	})
}

// steps are the changes, in an order in which each is allowed after those before: some
// settings are of on-demand streams only.
func (s *streamSettings) steps(c *client.Client, name string) (steps []func(context.Context) error) {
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
func (r *remote) update(ctx context.Context, c *client.Client, name string, steps []func(context.Context) error, wait waitSettings) error {
	for i, step := range steps {
		if i > 0 {
			if _, err := r.waitActive(ctx, c, name, wait); err != nil {
				return err
			}
		}
		if err := step(ctx); err != nil {
			return err
		}
	}
	look := c.DescribeStream
	if wait.wait {
		look = func(ctx context.Context, name string) (client.StreamInfo, error) {
			return r.waitActive(ctx, c, name, wait)
		}
	}
	info, err := look(ctx, name)
	if err != nil {
		return err
	}
	if r.json() {
		return printJSON(r.std.out, viewOf(info))
	}
	r.say("stream %s: %s, %s, %s", name, info.Mode, plural(info.OpenShards, "open shard"), info.Status)
	return nil
}
