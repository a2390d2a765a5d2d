package clustercmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/host/health"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newClusterResume(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "")
	cmd := &cobra.Command{
		Use: "resume", Short: "Resume everything that a restore or recovery has paused", Args: cobra.NoArgs,
		Long: `Resume the mirrors, delivery streams, channels, triggers, jobs and SQL applications that "runnel restore" or
"runnel cluster recover" has paused, in all accounts and regions. Each continues from its checkpoint. What users have
paused stays paused. First make sure that the original cluster has stopped. It also works on a standalone node.

A resource that needs a password, environment variables or an access key, which backups omit, stays paused and is
listed with the reason. The exit code is then 8. The command is safe to repeat.`,
		Example: "  runnel cluster resume --dry-run\n  runnel cluster resume",
	}
	dryRun := cmd.Flags().Bool("dry-run", false, "list what would be resumed, and change nothing")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		// ReadConn retries, which is safe for this call.
		resp, err := runnelv1.NewResumeServiceClient(c.ReadConn()).ResumeRestored(ctx, &runnelv1.ResumeRestoredRequest{DryRun: *dryRun})
		if err != nil {
			return err
		}
		all, left := []health.Paused{}, 0
		for _, m := range resp.GetResources() {
			p := health.Paused{Type: m.GetType(), Name: m.GetName(), Obstacle: m.GetObstacle()}
			all = append(all, p)
			switch {
			case p.Obstacle != "":
				left++
				r.Say("%s stays paused: %s", p, p.Obstacle)
			case *dryRun:
				r.Say("would resume %s", p)
			default:
				r.Say("resumed %s", p)
			}
		}
		if r.JSON() {
			err = cli.PrintJSON(r.Out, all)
		} else if len(all) == 0 {
			r.Say("nothing is paused by a restore or recovery")
		}
		if left > 0 {
			return &cli.Failure{Code: cli.ExitPartial, Err: fmt.Errorf("cannot resume %s", cli.Plural(left, "resource")), Hint: "Fix the listed causes and repeat the command."}
		}
		return err
	})
}
