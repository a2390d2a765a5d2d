package streamcmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/stream"
)

func newStreamDelete(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream)
	var ifExists, purge bool
	r.Settings.Add(config.Setting{
		Name: "purge", Usage: "`on|off`: do not keep the stream, so that the deletion cannot be undone",
		Default: "off", Bool: true, FlagOnly: true, Parse: config.Switch(&purge),
	})
	r.Settings.AddSwitch("if-exists", "succeed if the stream does not exist", &ifExists)
	r.AddWait("the stream is deleted")
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a stream with all its records",
		Long: `Delete a stream with all its records. If the cluster has an undo period, it keeps the stream for that long, and
"runnel stream undelete" brings it back.`,
		Example: "  runnel stream delete orders\n  runnel stream delete orders --if-exists",
		Args:    remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		name, remove := args[0], c.DeleteStream
		if purge {
			remove = c.DeleteAndPurgeStream
		}
		before, wasKept := newestKept(ctx, c, name, true)
		err := remove(ctx, name)
		if purge && wasKept {
			_, _ = fmt.Fprintf(r.Err, "a stream with this name was deleted earlier and is still kept; to purge it, run \"runnel stream purge %s\"\n", name)
		}
		switch {
		case err != nil && stream.CodeOf(err) == stream.CodeNotFound && ifExists:
			r.Say("stream %s does not exist", name)
			return nil
		case err != nil:
			return err
		}
		if !r.Wait {
			r.Say("stream %s is being deleted", name)
			return nil
		}
		if err := r.Done(await(ctx, r, name, "deleted", c.WaitDeleted), "stream %s deleted", name); err != nil {
			return err
		}
		if d, ok := newestKept(ctx, c, name, true); ok && !d.Since.Equal(before.Since) {
			_, _ = fmt.Fprintf(r.Err, "to undo this before %s, run \"runnel stream undelete %s\"\n", cli.Moment(d.Until), name)
		}
		return nil
	})
}
