// Package mirrorcmd implements "runnel mirror".
package mirrorcmd

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/lib/termsafe"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// New returns "runnel mirror".
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "mirror", GroupID: "use", Short: "Copy streams from Kinesis or another cluster, and switch over to the copies",
		Long: `A mirror copies streams from Amazon Kinesis, another Runnel cluster or any Kinesis endpoint, and follows them. The
copies keep their shards, sequence numbers and arrival times, and are read-only until you promote them.

Run these commands as an operator of the cluster that holds the copies.`,
		Example: `  runnel mirror check --from https://kinesis.eu-west-1.amazonaws.com --stream orders
  runnel mirror create move --from https://kinesis.eu-west-1.amazonaws.com --stream orders
  runnel mirror status move
  runnel mirror verify move
  runnel mirror promote move`,
	}
	for _, build := range []func(*command) *cobra.Command{
		newCheck, newCreate, newUpdate, newList, newStatus, newVerify, newPromote, newReverse, newPause, newResume, newDelete, newAcceptGaps, newSyncLeases,
		newDrop, newWatches, newUnwatch,
	} {
		cmd.AddCommand(build(&command{Remote: remote.New(std, resource, "table", "json")}))
	}
	cmd.AddCommand(newAllowWrites(std))
	return cmd
}

var resource = remote.Resource{ListHint: `Run "runnel mirror list" to list the mirrors.`, NoHint: remote.FixedLimits}

// command is the state of one subcommand.
type command struct {
	*remote.Remote
	api     runnelv1.MirrorServiceClient
	streams runnelv1.MirrorStreamServiceClient
	name    string // of the mirror
}

// bind is for the commands whose only argument is the name of a mirror.
func (c *command) bind(cmd *cobra.Command, run func(context.Context) error) *cobra.Command {
	cmd.Args = cli.UTF8(cli.OneArg("specify one mirror"))
	return c.Bind(cmd, func(ctx context.Context, conn *client.Client, args []string) error {
		c.api, c.streams, c.name = conn.Mirrors(), conn.MirrorStreams(), args[0]
		return run(ctx)
	})
}

func (c *command) warn(warnings []string) {
	for _, w := range warnings {
		fmt.Fprintln(c.Err, "warning:", termsafe.Line(w))
	}
}

// receive collects the responses of a long call, and shows its progress meanwhile. It returns those that
// have arrived even if the call fails.
func receive[T any](c *command, next func() (T, error), describe func(done int) string) (all []T, _ error) {
	bar := progress.NewBar(c.Err, -1, describe(0), false)
	defer bar.Finish()
	defer bar.Spin()()
	for {
		response, err := next()
		if errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return all, err
		}
		all = append(all, response)
		bar.Describe(describe(len(all)))
	}
}

// explainSourceErrors replaces the usual advice for a command that makes the node call the source.
func explainSourceErrors(cmd *cobra.Command) {
	cli.SetHint(cmd, stream.CodeUnavailable, "Check that the node at --endpoint is running, and that it can reach the source.")
	cli.SetHint(cmd, stream.CodeAccessDenied, "You must be an operator of this cluster (--key, --tls-cert). The nodes call the source with --secret or their own AWS credentials.")
}
