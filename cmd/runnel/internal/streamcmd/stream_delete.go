package streamcmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/stream"
)

func newStreamDelete(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream)
	var ifExists bool
	r.Settings.AddSwitch("if-exists", "succeed if the stream does not exist", &ifExists)
	r.AddWait("the stream is deleted")
	cmd := &cobra.Command{
		Use:     "delete NAME",
		Short:   "Delete a stream with all its records",
		Example: "  runnel stream delete orders\n  runnel stream delete orders --if-exists",
		Args:    remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		name := args[0]
		switch err := c.DeleteStream(ctx, name); {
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
		return r.Done(await(ctx, r, name, "deleted", c.WaitDeleted), "stream %s deleted", name)
	})
}
