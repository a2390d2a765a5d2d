package mirrorcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newPromote(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "promote NAME", Short: "Make a mirror's copies writable",
		Long: `End the copying, make the copies writable, and start their queues, triggers and delivery streams.

A Runnel source stops accepting writes to these streams and is drained, so nothing is lost. Any other source cannot be
stopped: stop its producers first. The promotion then waits until the copies have caught up and the source is quiet.

--force is for a source that is lost. It does not contact the source, and prints the last copied record of each shard.
Later records stay behind, and their sequence numbers are never used again.

--stream promotes only some streams. The mirror continues to copy the others, which stay writable only at the source.

A promotion continues if the command is interrupted or times out. Repeat the command to wait for it, or use --abort.`,
		Example: "  runnel mirror promote move\n  runnel mirror promote move --stream orders\n  runnel mirror promote standby --force\n  runnel mirror promote standby --abort",
	}
	streams := streamsFlag(cmd, "promote only these streams, by their `NAMES` at the source")
	force := cmd.Flags().Bool("force", false, "promote now, without the records that are not copied yet")
	yes := cmd.Flags().Bool("yes", false, "skip the confirmation prompt of --force")
	abort := cmd.Flags().Bool("abort", false, "cancel a promotion that is still waiting, and let the source accept writes again")
	var quiet time.Duration
	c.Settings.Add(config.Setting{
		Name: "quiet-for", Usage: "`DURATION` for which a source that cannot be stopped must have had no new record",
		Default: "10s", FlagOnly: true, Parse: config.Duration(&quiet, time.Second, time.Hour),
	})
	c.AddWait("the promotion has ended")
	explainSourceErrors(cmd)
	return c.bind(cmd, func(ctx context.Context) error {
		names, err := streams()
		switch {
		case err != nil:
			return err
		case *abort && *force, (*abort || *force) && c.Settings.FromFlag("quiet-for"):
			return cli.Usage("specify at most one of --force, --abort and --quiet-for")
		case *abort:
			return c.abort(ctx, names)
		case *force && !*yes:
			if err := c.confirmForce(ctx, names); err != nil {
				return err
			}
		}
		return c.promote(ctx, &runnelv1.PromoteMirrorRequest{Name: c.name, Force: *force, QuietMs: quiet.Milliseconds()}, names)
	})
}

func (c *command) confirmForce(ctx context.Context, names []string) error {
	resp, err := c.api.GetMirror(ctx, &runnelv1.GetMirrorRequest{Name: c.name})
	if err != nil {
		return err
	}
	progress := resp.GetMirror().GetProgress()
	if len(names) > 0 {
		progress = &runnelv1.MirrorProgress{}
		for _, s := range only(resp.GetMirror(), names).GetStreams() {
			progress.LagMs = max(progress.LagMs, s.GetProgress().GetLagMs())
		}
	}
	warning := fmt.Sprintf("The copies will lack what the source has accepted in the last %s, and the source is not stopped. This cannot be undone.",
		lagText(progress))
	return cli.Confirm(ctx, c.In, c.Err, warning, c.name)
}

// promote uses a call of its own for some streams, because an older node would ignore a new field and promote all.
func (c *command) promote(ctx context.Context, req *runnelv1.PromoteMirrorRequest, names []string) (err error) {
	begun, pending := "mirror %s is being promoted", beingPromoted
	if len(names) == 0 {
		_, err = c.api.PromoteMirror(ctx, req)
	} else {
		begun, pending = "the streams of mirror %s are being promoted", streamsBeingPromoted(names)
		_, err = c.streams.PromoteMirrorStreams(ctx, &runnelv1.PromoteMirrorStreamsRequest{Name: c.name, Streams: names, Force: req.Force, QuietMs: req.QuietMs})
	}
	if err != nil || !c.Wait {
		return c.Done(err, begun, c.name)
	}
	hint := "The promotion continues in the background. Repeat the command to wait for it."
	if !req.Force {
		hint += fmt.Sprintf("\nA Runnel source may already reject writes. To cancel, run \"runnel mirror promote %s --abort\".", c.name)
	}
	m, err := c.await(ctx, &runnelv1.GetMirrorRequest{Name: c.name, Shards: true}, hint, pending)
	if err != nil {
		return err
	}
	if m = only(m, names); c.JSON() {
		return cli.PrintJSON(c.Out, view(m))
	}
	return printPromotion(c.Out, m)
}

func beingPromoted(m *runnelv1.Mirror) (waitingFor string, _ error) {
	switch m.GetState() {
	case promoted:
		return "", nil
	case promoting:
		return cmp.Or(m.GetPromotion().GetWaitingFor(), m.GetProblem(), "promoting"), nil
	}
	return "", wrongState("mirror %s is %s, not promoted: %s", m.GetName(), stateText(m.GetState()), cmp.Or(m.GetProblem(), "the promotion was aborted"))
}

func streamsBeingPromoted(names []string) func(*runnelv1.Mirror) (string, error) {
	return func(m *runnelv1.Mirror) (waitingFor string, _ error) {
		for _, s := range only(m, names).GetStreams() {
			covered := slices.Contains(m.GetPromotion().GetStreams(), s.GetName())
			switch {
			case s.GetState() == promoted:
			case s.GetState() == promoting, covered && m.GetState() == promoting: // a stream that is gone at the source stays stopped
				waitingFor = cmp.Or(m.GetPromotion().GetWaitingFor(), s.GetProblem(), "promoting")
			default:
				return "", wrongState("stream %s is %s, not promoted: %s", s.GetName(), stateText(s.GetState()), cmp.Or(s.GetProblem(), "the promotion was aborted"))
			}
		}
		return waitingFor, nil
	}
}

func (c *command) abort(ctx context.Context, names []string) (err error) {
	if len(names) == 0 {
		_, err = c.api.AbortMirrorPromotion(ctx, &runnelv1.AbortMirrorPromotionRequest{Name: c.name})
	} else {
		_, err = c.streams.AbortMirrorStreamsPromotion(ctx, &runnelv1.AbortMirrorStreamsPromotionRequest{Name: c.name, Streams: names})
	}
	if err != nil || !c.Wait {
		return c.Done(err, "the promotion of mirror %s is being aborted", c.name)
	}
	const hint = "The source accepts writes again once the nodes reach it."
	_, err = c.await(ctx, &runnelv1.GetMirrorRequest{Name: c.name}, hint, func(m *runnelv1.Mirror) (string, error) {
		switch m.GetState() {
		case aborting:
			return cmp.Or(m.GetPromotion().GetWaitingFor(), m.GetProblem(), "aborting"), nil
		case promoting, promoted:
			return "", wrongState("another promotion of mirror %s has begun", c.name)
		}
		return "", nil
	})
	return c.Done(err, "the promotion of mirror %s is aborted", c.name)
}
