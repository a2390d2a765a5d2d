package deliverycmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/stream"
)

func newDeliveryPause(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries)
	cmd := &cobra.Command{
		Use: "pause NAME", Short: "Stop a delivery stream from writing to its destination",
		Long: `Stop a delivery stream from writing to its destination, for example during maintenance there.
It still accepts records. They wait until "runnel delivery resume", or until they expire:
after 7 days if they were put directly, or after the retention period of the source stream.

The command returns when every node has stopped delivering. If a node cannot confirm that, the
command fails and names the node. The pause is stored even then.`,
		Example: "  runnel delivery pause clicks", Args: deliveryName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		err := c.PauseDelivery(ctx, args[0])
		if stream.CodeOf(err) == stream.CodeUnknownOutcome {
			return &cli.Failure{Code: cli.ExitFailed, Err: err, Hint: `Check "runnel cluster status", or repeat the command, which is safe.`}
		}
		return r.Done(err, "paused delivery stream %s", args[0])
	})
}

func newDeliveryResume(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries)
	var all bool
	cmd := &cobra.Command{
		Use: "resume [NAME]", Short: "Resume delivery after a pause or a restore",
		Long: `Resume a delivery stream that "runnel delivery pause" or "runnel restore" has paused.
After a restore, first make sure that the original cluster has stopped delivering.`,
		Example: "  runnel delivery resume clicks\n  runnel delivery resume --all",
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case all == (len(args) > 0):
				return cli.Usage("specify one delivery stream, or use --all")
			case all:
				return nil
			}
			return deliveryName(cmd, args)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "resume the delivery streams and channels of all accounts and regions; requires operator access")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if all {
			resumed, err := c.ResumeAllDeliveries(ctx)
			return r.Done(err, "resumed %s", cli.Plural(resumed, "delivery stream"))
		}
		if err := c.ResumeDelivery(ctx, args[0]); err != nil {
			return err
		}
		// The node's configuration can pause a delivery stream too. The caller may lack the right
		// to describe it, which does not make the resume a failure.
		if d, err := c.DescribeDelivery(ctx, args[0]); err == nil && d.Paused != "" {
			r.Say("delivery stream %s is still paused: %s", args[0], d.Paused)
			return nil
		}
		r.Say("resumed delivery stream %s", args[0])
		return nil
	})
}
