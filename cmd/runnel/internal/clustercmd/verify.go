package clustercmd

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/cmd/runnel/internal/verify"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newClusterVerify(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "")
	cmd := &cobra.Command{
		Use: "verify", Short: "Check all stored data now, and repair what is damaged", Args: cobra.NoArgs,
		Long: `Make every node read all of its data at the speed of its disk, and repair damage from other copies. The nodes keep
serving. It also works on a standalone node. Each tiered object is downloaded by one node, at that node's
--verify-tier-rate; the object store may charge for this.

The command has no time limit, and waits 30 seconds for a node that stops responding. The nodes stop a minute after
Ctrl-C. The exit code is 0 if all data is intact or was repaired, 7 if damage remains, and 3 if a node was not checked.`,
		Example: "  runnel cluster verify\n  runnel cluster verify --output json | jq '.nodes[].findings'",
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error { return r.verifier(c).Verify(ctx) })
}

func newClusterAcceptLoss(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "")
	cmd := &cobra.Command{
		Use: "accept-loss STREAM", Short: "Let readers and backups skip a stream's lost records", Args: remote.StreamName,
		Long: `Show the records of a stream of which no intact copy is left, and after a confirmation let readers and backups skip
them. This is audited and cannot be undone. Every node must be running, because it may have a copy.

Write STREAM as "runnel cluster verify" or the alarm prints it; a region from the environment or the configuration
file is ignored. The exit code is 7 if known losses of the stream remain.`,
		Example: "  runnel cluster accept-loss orders\n  runnel cluster accept-loss 000000000000/eu-west-1/orders --yes",
	}
	yes := cmd.Flags().Bool("yes", false, "skip the confirmation prompt")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) (err error) {
		name := args[0]
		if r.Settings.FromFlag("region") {
			if name, err = r.FullName(ctx, c, name); err != nil {
				return err
			}
		}
		// One call reads every damaged file again, on one node after the other.
		slow, err := r.Connect(ctx, client.WithTimeout(24*time.Hour), client.WithAttemptTimeout(24*time.Hour))
		if err != nil {
			return err
		}
		defer func() { _ = slow.Close() }()
		return r.verifier(slow).AcceptLoss(ctx, name, *yes)
	})
}

// verifier uses ReadConn, whose retries are safe for every call of the service.
func (r *clusterCmd) verifier(c *client.Client) verify.Command {
	return verify.Command{Service: runnelv1.NewRepairServiceClient(c.ReadConn()), In: r.In, Out: r.Out, Err: r.Err, JSON: r.JSON()}
}
