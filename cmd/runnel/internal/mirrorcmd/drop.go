package mirrorcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newDrop(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "drop NAME", Short: "Stop copying some streams of a mirror, and delete their copies",
		Long: `Stop copying the streams of --stream, even if a pattern matches them. Their copies are deleted, with the consumer
groups, queues, triggers and delivery streams that the mirror has created for them. The source is not changed.

To keep a copy, promote it with "runnel mirror promote --stream" instead. "runnel mirror resume --stream" copies a
dropped stream again.`,
		Example: "  runnel mirror drop standby --stream scratch",
	}
	streams := streamsFlag(cmd, "the streams to drop, by their `NAMES` at the source")
	yes := cmd.Flags().Bool("yes", false, "skip the confirmation prompt")
	return c.bind(cmd, func(ctx context.Context) error {
		names, err := streams()
		if err == nil && len(names) == 0 {
			err = cli.Usage("specify the streams with --stream")
		}
		if err == nil && !*yes {
			warning := fmt.Sprintf("This deletes the copies of %s. Records that the source no longer has exist nowhere else.", strings.Join(names, ", "))
			err = cli.Confirm(ctx, c.In, c.Err, warning, c.name)
		}
		if err != nil {
			return err
		}
		resp, err := c.streams.DropMirrorStreams(ctx, &runnelv1.DropMirrorStreamsRequest{Name: c.name, Streams: names, DeleteCopies: true})
		c.warn(resp.GetWarnings())
		return c.Done(err, `dropped %s; "runnel mirror resume %s --stream %s" starts a new copy`, cli.Plural(len(names), "stream"), c.name, strings.Join(names, ","))
	})
}
