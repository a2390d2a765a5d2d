package streamcmd

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/captext"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// Cap returns "runnel cap".
func Cap(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "cap",
		GroupID: "use",
		Short:   "Cap the stored bytes of streams and accounts, and the regions of accounts",
		Long: `Keep one stream or account from filling the cluster. At its cap, puts are throttled or, with --when-full expire, the
oldest records are deleted. A size counts one copy of the unexpired records, including those in tiered storage. These
commands need operator access.`,
		Example: "  runnel cap stream orders --size 50GiB\n  runnel cap list",
	}
	cmd.AddCommand(newCapList(std), newCapSet(std, remote.Stream, &cobra.Command{
		Use:   "stream NAME",
		Short: "Set or remove the cap of a stream",
		Long:  "Change the given settings of a stream's cap. The cap also applies to a later stream with the same name.\nFor a video stream, write video:NAME.",
		Example: `  runnel cap stream orders --size 50GiB
  runnel cap stream logs --size 10GiB --when-full expire
  runnel cap stream video:door --size 200GiB --when-full expire
  runnel cap stream orders --size none`,
		Args: cli.OneArg("specify one stream"),
	}), newCapSet(std, remote.Cluster, &cobra.Command{
		Use:   "account ID",
		Short: "Set or remove the caps of an account",
		Long: `Change the given settings of an account's cap. The size covers its streams and the buffers of its delivery streams, in
all regions. Resources that already exist outside --regions keep working.`,
		Example: `  runnel cap account 111122223333 --size 1TiB --regions us-east-1,eu-west-1
  runnel cap account 111122223333 --size none --regions all`,
		Args: cli.OneArg("specify one account ID"),
	}))
	return cmd
}

// newCapSet completes "cap stream" or "cap account". Their flags have no variables, because a stray
// one could delete records.
func newCapSet(std cli.Stdio, about remote.Resource, cmd *cobra.Command) *cobra.Command {
	r := remote.New(std, about, "table", "json")
	var flags captext.Flags
	cmd.Flags().StringVar(&flags.Size, "size", "", "maximum stored `SIZE`, such as 500MiB or 2TiB; none removes the cap")
	cmd.Flags().StringVar(&flags.WhenFull, "when-full", "", "`ACTION` at the cap: throttle rejects puts, which a new cap does; expire deletes the oldest records")
	if cmd.Name() == "account" {
		cmd.Flags().StringVar(&flags.Regions, "regions", "", "comma-separated `NAMES` of the regions in which the account may create resources, or all")
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		req, err := flags.Request()
		if err != nil {
			return err
		}
		if req.Subject = (&runnelv1.SetCapRequest_Stream{Stream: args[0]}); cmd.Name() == "account" {
			if r.Settings.FromFlag("region") {
				return cli.Usage("an account's cap covers all its regions; to restrict them, use --regions")
			}
			req.Subject = &runnelv1.SetCapRequest_Account{Account: args[0]}
		}
		resp, err := c.Caps().SetCap(ctx, req)
		if err != nil {
			return err
		}
		warnOfAccountExpiry(ctx, r.Err, c, cmd.Name() == "account", resp.GetSize())
		rows := captext.Rows(cmd.Name(), resp.GetSize())
		if r.JSON() {
			return cli.PrintJSON(r.Out, rows[0])
		}
		return captext.Print(r.Out, rows)
	})
}

// warnOfAccountExpiry says so if a cap that has just been set lets an account's cap delete the records of a
// stream that has chosen throttling. The cap is stored by then, so a failed lookup only omits the warning.
func warnOfAccountExpiry(ctx context.Context, w io.Writer, c *client.Client, ofAccount bool, set *runnelv1.StoredSize) {
	throttles := func(s *runnelv1.StoredSize) bool { return s.GetCap().GetMaxBytes() > 0 && !s.GetCap().GetExpire() }
	var streams []*runnelv1.StoredSize
	if ofAccount && set.GetCap().GetExpire() {
		all, _ := c.Caps().ListCaps(ctx, &runnelv1.ListCapsRequest{})
		streams = all.GetStreams()
	} else if !ofAccount {
		streams = append(streams, set)
	}
	for _, s := range streams {
		if !throttles(s) {
			continue
		}
		// The response has the account's cap but not its ID, which a name in the default account omits.
		size, _ := c.Caps().GetStreamSize(ctx, &runnelv1.GetStreamSizeRequest{Stream: s.GetName()})
		if of := size.GetAccountCap(); of.GetExpire() && (!ofAccount || of.GetMaxBytes() == set.GetCap().GetMaxBytes()) {
			fmt.Fprintf(w, "warning: stream %s throttles at its own cap, but its account's cap still deletes its oldest records, read or not\n", s.GetName())
		}
	}
}

func newCapList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Cluster, "table", "json")
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the size and cap of every account, capped stream and video stream",
		Example: "  runnel cap list\n  runnel cap list --output json",
		Args:    cobra.NoArgs,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		resp, err := c.Caps().ListCaps(ctx, &runnelv1.ListCapsRequest{})
		if err != nil {
			return err
		}
		rows := append(captext.Rows("account", resp.GetAccounts()...), captext.Rows("stream", resp.GetStreams()...)...)
		if r.JSON() {
			return cli.PrintJSON(r.Out, rows)
		}
		return captext.Print(r.Out, rows)
	})
}
