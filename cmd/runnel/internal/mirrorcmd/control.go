package mirrorcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newPause(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "pause NAME", Short: "Stop copying for a while", Example: "  runnel mirror pause move",
		Long: `Stop copying. The copies stay read-only. Records that expire at the source meanwhile will never be copied.`,
	}
	return c.bind(cmd, func(ctx context.Context) error {
		_, err := c.api.PauseMirror(ctx, &runnelv1.PauseMirrorRequest{Name: c.name})
		return c.Done(err, "mirror %s paused", c.name)
	})
}

func newResume(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "resume NAME", Short: "Continue a paused or stopped mirror", Example: "  runnel mirror resume move",
		Long: `End a pause, also one from a restore, and try the stopped streams again. Each shard continues after its last record.
With --stream, try only those streams again, even if they have been dropped.`,
	}
	streams := streamsFlag(cmd, "resume only these stopped or dropped streams, by their `NAMES` at the source")
	return c.bind(cmd, func(ctx context.Context) error {
		names, err := streams()
		if err != nil {
			return err
		}
		if len(names) > 0 {
			_, err = c.streams.ResumeMirrorStreams(ctx, &runnelv1.ResumeMirrorStreamsRequest{Name: c.name, Streams: names})
			return c.Done(err, "resumed %s of mirror %s", cli.Plural(len(names), "stream"), c.name)
		}
		_, err = c.api.ResumeMirror(ctx, &runnelv1.ResumeMirrorRequest{Name: c.name})
		return c.Done(err, "mirror %s resumed", c.name)
	})
}

func newDelete(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete NAME", Short: "Delete a mirror, but none of its streams", Example: "  runnel mirror delete move",
		Long: `Delete a mirror. First promote it to keep its copies, or delete them with "runnel mirror drop".
The sources of promoted streams stay watched for puts; see "runnel mirror watches".`,
	}
	return c.bind(cmd, func(ctx context.Context) error {
		resp, err := c.api.DeleteMirror(ctx, &runnelv1.DeleteMirrorRequest{Name: c.name})
		c.warn(resp.GetWarnings())
		if resp.GetWatches() > 0 {
			return c.Done(err, `mirror %s deleted; its source stays watched for puts until "runnel mirror unwatch %[1]s"`, c.name)
		}
		return c.Done(err, "mirror %s deleted", c.name)
	})
}

func newAcceptGaps(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "accept-gaps NAME", Short: "Clear the alarm about records that expired before they were copied",
		Long:    `Clear the alarm for the gaps that are known now. "runnel mirror status" still lists them.`,
		Example: "  runnel mirror accept-gaps move",
	}
	return c.bind(cmd, func(ctx context.Context) error {
		resp, err := c.api.AcknowledgeMirrorGaps(ctx, &runnelv1.AcknowledgeMirrorGapsRequest{Name: c.name})
		if err != nil {
			return err
		}
		return c.Result(view(resp), "accepted %s of mirror %s", cli.Plural(int(resp.GetGaps()), "gap"), c.name)
	})
}

func newSyncLeases(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "sync-leases NAME", Short: "Copy a mirror's KCL lease tables now", Example: "  runnel mirror sync-leases move",
		Long: `Copy the tables of --lease-table now. Run it after you have stopped a KCL application at the source, and before you
start it here. The exit code is 8 if a table was not copied, or a checkpoint waits for records that are not copied yet.`,
	}
	explainSourceErrors(cmd)
	return c.bind(cmd, func(ctx context.Context) error {
		resp, err := c.api.CopyMirrorLeases(ctx, &runnelv1.CopyMirrorLeasesRequest{Name: c.name})
		switch {
		case err != nil:
			return err
		case c.JSON():
			err = cli.PrintJSON(c.Out, remote.Views(resp.GetTables(), view))
		default:
			err = printSections(c.Out, leaseSection(resp.GetTables()))
		}
		for _, t := range resp.GetTables() {
			if t.GetProblem() != "" || t.GetHeldBack() > 0 {
				return errors.Join(err, &cli.Failure{
					Code: cli.ExitPartial, Err: fmt.Errorf("the copy of table %s is not current", t.GetName()),
					Hint: "Fix the listed problem, or wait until the mirror has caught up. Then repeat the command.",
				})
			}
		}
		return err
	})
}
