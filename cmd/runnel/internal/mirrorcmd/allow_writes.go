package mirrorcmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func newAllowWrites(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "allow-writes STREAM", Short: "Restart a source's stream that a lost standby has stopped",
		Long: `Run this on the source if the other cluster is lost during or after a planned promotion. The stream accepts puts
again, and its queues, triggers and delivery streams continue. Name a stream of another region as ACCOUNT/REGION/NAME.

If the promoted copy is still in use, both streams then take puts and diverge. While the other cluster is running, use
"runnel mirror promote --abort" there, or "runnel mirror reverse" here.`,
		Example: "  runnel mirror allow-writes orders", Args: cli.UTF8(cli.OneArg("specify one stream")),
	}
	cli.SetHint(cmd, stream.CodeNotFound, `Run "runnel stream list" to list the streams.`)
	return c.Bind(cmd, func(ctx context.Context, conn *client.Client, args []string) error {
		_, err := conn.Mirrors().AllowStreamWrites(ctx, &runnelv1.AllowStreamWritesRequest{Stream: args[0]})
		return c.Done(err, "stream %s accepts puts", args[0])
	})
}
