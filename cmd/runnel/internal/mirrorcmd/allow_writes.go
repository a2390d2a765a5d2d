package mirrorcmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newAllowWrites(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream)
	cmd := &cobra.Command{
		Use: "allow-writes STREAM", Short: "Restart a source's stream that a lost standby has stopped",
		Long: `Run this on the source if the other cluster is lost during or after a planned promotion. The stream accepts puts
again, and its queues, triggers and delivery streams continue.

If the promoted copy is still in use, both streams then take puts and diverge. While the other cluster is running, use
"runnel mirror promote --abort" there, or "runnel mirror reverse" here.

The command also makes a copy writable that has outlived its mirror, such as one that was undeleted.`,
		Example: "  runnel mirror allow-writes orders", Args: remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, conn *client.Client, args []string) error {
		_, err := conn.Mirrors().AllowStreamWrites(ctx, &runnelv1.AllowStreamWritesRequest{Stream: args[0]})
		return r.Done(err, "stream %s accepts puts", args[0])
	})
}
