package clustercmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/core/kept"
)

func newClusterUndoPeriod(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "")
	var period time.Duration
	cmd := &cobra.Command{
		Use: "undo-period [DURATION]", Short: "Show or set for how long deletions and retention cuts can be undone",
		Long: `Show or set for how long the cluster keeps deleted streams, and the records that a shorter retention hides. A new
cluster keeps them for 24h, and one that was upgraded keeps nothing until you set a period.

DURATION is at most 365d, and also applies to what is kept already: 0s purges all of it. Setting it needs format
version 7. The command also works on a standalone node.`,
		Example: "  runnel cluster undo-period\n  runnel cluster undo-period 3d",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 {
				return cli.Usage("specify at most one duration")
			}
			for _, text := range args {
				if err := config.Duration(&period, 0, kept.MaxPeriod)(text); err != nil {
					return cli.Usage("%v", err)
				}
			}
			return nil
		},
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) (err error) {
		if len(args) == 1 {
			err = c.SetUndoPeriod(ctx, period)
		} else {
			period, err = c.UndoPeriod(ctx)
		}
		switch {
		case err != nil:
		case r.JSON():
			err = cli.PrintJSON(r.Out, map[string]float64{"periodSeconds": period.Seconds()})
		case period == 0:
			_, err = fmt.Fprintln(r.Out, "deletions and retention cuts cannot be undone")
		default:
			_, err = fmt.Fprintln(r.Out, "deletions and retention cuts can be undone for", config.Short(period))
		}
		return err
	})
}
