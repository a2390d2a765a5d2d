package clustercmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newClusterStrictAuth(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "")
	cmd := &cobra.Command{
		Use: "strict-auth [require|lift]", Short: "Show, record or lift the requirement that every node runs with --auth strict",
		Long: `Without an argument, show whether the cluster requires --auth strict.

"require" records the requirement. From then on, a node that is started without --auth strict exits with code 2
instead of serving, even if it is new or was down at the time. The command is rejected, with exit code 10, unless every
member was last started with --auth strict. It needs format version 7.

"lift" removes the requirement and changes no node's mode. Backups and recoveries keep the requirement. The command
also works on a standalone node.`,
		Example:   "  runnel cluster strict-auth require\n  runnel cluster strict-auth --output json | jq -e .required",
		ValidArgs: []string{"require", "lift"},
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 || len(args) == 1 && args[0] != "require" && args[0] != "lift" {
				return cli.Usage(`specify "require", "lift" or no argument`)
			}
			return nil
		},
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		service := runnelv1.NewStrictAuthServiceClient(c.ReadConn()) // it retries, which is safe for both calls
		if len(args) == 1 {
			if _, err := service.SetStrictAuth(ctx, &runnelv1.SetStrictAuthRequest{Required: args[0] == "require"}); err != nil {
				return err
			}
		}
		state, err := service.GetStrictAuth(ctx, &runnelv1.GetStrictAuthRequest{})
		switch {
		case err != nil:
		case r.JSON():
			err = cli.PrintJSON(r.Out, map[string]bool{"required": state.GetRequired()})
		case state.GetRequired():
			_, err = fmt.Fprintln(r.Out, "the cluster requires --auth strict")
		default:
			_, err = fmt.Fprintln(r.Out, "the cluster does not require --auth strict")
		}
		return err
	})
}
