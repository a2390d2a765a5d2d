package mirrorcmd

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newList(c *command) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List the mirrors of all regions", Example: "  runnel mirror list", Args: cobra.NoArgs}
	return c.Bind(cmd, func(ctx context.Context, conn *client.Client, _ []string) error {
		resp, err := conn.Mirrors().ListMirrors(ctx, &runnelv1.ListMirrorsRequest{})
		if err != nil {
			return err
		}
		if c.JSON() || len(resp.GetMirrors()) == 0 {
			return c.Result(remote.Views(resp.GetMirrors(), view), `no mirrors; create one with "runnel mirror create"`)
		}
		return printSections(c.Out, listSection(resp.GetMirrors()))
	})
}

func newStatus(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "status NAME", Aliases: []string{"describe"}, Short: "Show a mirror's lag and progress, and what it does not copy",
		Long: `Show how far each copy is behind its source, in time and in records. A figure after "~" is an estimate. The command
also works while the source is unreachable.

With --wait, the exit code is 10 if the mirror is paused or a stream has stopped.`,
		Example: "  runnel mirror status move\n  runnel mirror status move --wait\n  runnel mirror status move --stream orders --shards",
	}
	req := &runnelv1.GetMirrorRequest{}
	cmd.Flags().StringVar(&req.Stream, "stream", "", "show only the stream with this `NAME` at the source")
	cmd.Flags().BoolVar(&req.Shards, "shards", false, "show each shard and its last copied record")
	cmd.Flags().BoolVar(&c.Wait, "wait", false, "first wait until the copies have caught up")
	c.Settings.Add(config.Setting{
		Name: "timeout", Usage: "maximum `DURATION` of --wait", Default: "24h", Parse: config.Duration(&c.Timeout, time.Second, 365*24*time.Hour),
	})
	return c.bind(cmd, func(ctx context.Context) error {
		if err := cli.CheckUTF8(req.Stream); err != nil {
			return err
		}
		req.Name = c.name
		resp, err := c.api.GetMirror(ctx, req)
		if err != nil {
			return err
		}
		m := resp.GetMirror()
		if c.Wait {
			began := time.Now()
			pending := func(m *runnelv1.Mirror) (string, error) { return catchingUp(m, time.Since(began)) }
			if m, err = c.await(ctx, req, "The mirror continues in the background.", pending); err != nil {
				return err
			}
		}
		if c.JSON() {
			return cli.PrintJSON(c.Out, view(m))
		}
		return printStatus(c.Out, m)
	})
}

// catchingUp also compares the lag with the time waited, because the read that reached the end of a shard
// may be older than the records that were put just before the command.
func catchingUp(m *runnelv1.Mirror, waited time.Duration) (waitingFor string, _ error) {
	if m.GetState() == promoted {
		return "", nil
	}
	if m.GetState() == paused {
		return "", wrongState(`mirror %s is paused; run "runnel mirror resume %[1]s"`, m.GetName())
	}
	if len(m.GetStreams()) == 0 {
		return cmp.Or(m.GetProblem(), "no stream matches yet"), nil
	}
	for _, s := range m.GetStreams() {
		if s.GetState() == promoted || s.GetState() == dropped {
			continue
		}
		if s.GetState() == stopped {
			return "", wrongState("stream %s has stopped: %s", s.GetName(), s.GetProblem())
		}
		if p := s.GetProgress(); (!p.GetCaughtUp() || p.GetLagMs() > waited.Milliseconds()) && waitingFor == "" {
			waitingFor = fmt.Sprintf("stream %s: %s", s.GetName(), cmp.Or(s.GetProblem(), backlogText(p)+", "+lagText(p)+" behind"))
		}
	}
	return waitingFor, nil
}
