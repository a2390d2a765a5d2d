package mirrorcmd

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func newWatches(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "watches", Short: "List the promoted streams whose former sources are watched for puts",
		Long: `After a promotion, the nodes keep checking the source, and raise an alarm if both sides take puts. A watch outlives
its mirror. It ends when either stream is deleted or becomes a copy of the other, or with "runnel mirror unwatch".`,
		Example: "  runnel mirror watches", Args: cobra.NoArgs,
	}
	return c.Bind(cmd, func(ctx context.Context, conn *client.Client, _ []string) error {
		resp, err := conn.MirrorStreams().ListMirrorWatches(ctx, &runnelv1.ListMirrorWatchesRequest{})
		if err != nil {
			return err
		}
		if c.JSON() || len(resp.GetWatches()) == 0 {
			return c.Result(remote.Views(resp.GetWatches(), view), "no source is watched")
		}
		table := newSection("MIRROR", "STREAM", "FROM", "BOTH WRITABLE SINCE", "PROBLEM")
		for _, w := range resp.GetWatches() {
			table.add(w.GetMirror(), w.GetStream(), w.GetFrom(), cmp.Or(timeText(w.GetBothWritableMs()), "-"), cli.Dash(w.GetProblem()))
		}
		return printSections(c.Out, table)
	})
}

func newUnwatch(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "unwatch NAME", Short: "Stop watching the former source of a promoted mirror",
		Long:    `Stop checking whether the former source takes puts, and clear that alarm. The mirror may already have been deleted.`,
		Example: "  runnel mirror unwatch move\n  runnel mirror unwatch move --stream orders",
	}
	streams := streamsFlag(cmd, "stop watching only these streams, by their `NAMES` at the source")
	c.bind(cmd, func(ctx context.Context) error {
		names, err := streams()
		if err != nil {
			return err
		}
		resp, err := c.streams.DeleteMirrorWatches(ctx, &runnelv1.DeleteMirrorWatchesRequest{Name: c.name, Streams: names})
		if err != nil {
			return err
		}
		return c.Result(view(resp), "stopped watching %s of mirror %s", cli.Plural(int(resp.GetWatches()), "stream"), c.name)
	})
	cli.SetHint(cmd, stream.CodeNotFound, `Run "runnel mirror watches" to list the watches.`)
	return cmd
}
