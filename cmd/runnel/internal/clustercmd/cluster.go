// Package clustercmd holds the "runnel cluster" commands.
package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/doctor"
	"github.com/runnel-io/runnel/cmd/runnel/internal/local"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/cmd/runnel/internal/setupcmd"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// New returns "runnel cluster".
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "cluster",
		Short:   "Set up a cluster; show and change its nodes and Raft groups",
		GroupID: "use",
		Long: `"init", "install" and "bundle" set up the machines of a cluster. The other commands show and change its nodes and
Raft groups. They require operator access, and --endpoint can be any node.

NODE is a node ID, a unique prefix of one, or the node's --peer address. GROUP is a group number or "metadata".

All changes are idempotent. Commands wait for a change to finish, for at most --timeout (then the exit code is 3).
The change continues after a timeout, Ctrl-C or --wait=off. With --output json, a finished change prints the
resulting cluster status.

Exit code 10 means that the state of the cluster does not allow the change; the message gives the reason.`,
		Example: `  runnel cluster init 10.0.0.1 10.0.0.2 10.0.0.3
  runnel cluster status
  runnel cluster drain 4f1d          # before removing or repairing a node
  runnel cluster replace 4f1d        # after losing a node`,
	}
	cmd.AddCommand(
		newClusterStatus(std), newClusterAdd(std), newClusterDrain(std), newClusterUndrain(std), newClusterRemove(std), newClusterReplace(std),
		newClusterBalance(std), newClusterTransfer(std), newClusterRebuild(std), newClusterFinalize(std), local.ClusterRecover(std),
		newClusterMove(std), newClusterResume(std), newClusterVerify(std), newClusterAcceptLoss(std), newClusterStrictAuth(std),
		newClusterUndoPeriod(std), setupcmd.Init(std), setupcmd.Bundle(std), setupcmd.Install(std),
	)
	return cmd
}

// clusterCmd is a command that begins a change and follows it to its end.
type clusterCmd struct {
	*remote.Remote

	// diagnose completes a survey with the client of the running command.
	diagnose func(*doctor.Survey)
	// balance asks for the spread of the load with the same client.
	balance func(*client.ClusterStatus) *BalanceView
}

func newClusterCmd(std cli.Stdio, until string) *clusterCmd {
	c := &clusterCmd{Remote: remote.New(std, remote.Operations, "table", "json")}
	if until != "" {
		c.AddWait(until)
	}
	return c
}

// Bind is like [remote.Remote.Bind], with the advice that fits a cluster.
func (r *clusterCmd) Bind(cmd *cobra.Command, do remote.Action) *cobra.Command {
	return r.Remote.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		r.diagnose = func(s *doctor.Survey) { s.Diagnose(ctx, c) }
		r.balance = func(s *client.ClusterStatus) *BalanceView { return balanceOf(ctx, c, s) }
		return clusterFailure(do(ctx, c, args))
	})
}

// clusterFailure gives errors of a node the codes and the advice of cluster commands.
func clusterFailure(err error) error {
	var told *cli.Failure
	var e *stream.Error
	if err == nil || errors.As(err, &told) || !errors.As(err, &e) {
		return err
	}
	switch e.Code {
	case stream.CodeNotFound:
		return &cli.Failure{Code: cli.ExitNotFound, Err: err, Hint: `Run "runnel cluster status" to list the nodes.`}
	case stream.CodeInvalidArgument, stream.CodeInUse:
		return &cli.Failure{Code: cli.ExitInUse, Err: err, Hint: ""}
	case stream.CodeUnknownOutcome:
		return &cli.Failure{Code: cli.ExitFailed, Err: err, Hint: `The outcome is unknown. Check "runnel cluster status", or repeat the command, which is safe.`}
	}
	return err
}

const (
	followEvery = 300 * time.Millisecond
	// settled is for how long nothing may have moved before a balanced cluster is
	// called that.
	settled = 3 * time.Second
)

// follow waits until a change is done. until tells that, or what is left.
func (r *clusterCmd) follow(ctx context.Context, c *client.Client, what string, until func(*client.ClusterStatus) (left string)) (client.ClusterStatus, error) {
	parent := ctx
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	bar := progress.NewBar(r.Err, -1, what, false)
	defer bar.Finish()
	defer bar.Spin()()
	left := ""
	for {
		s, err := c.ClusterStatus(ctx)
		switch {
		case err == nil:
			if left = until(&s); left == "" {
				return s, nil
			}
			bar.Describe(what + ": " + left)
		case ctx.Err() == nil && !retryLater(err):
			return s, err
		case err != nil && ctx.Err() == nil:
			left = err.Error()
		}
		if !retry.Sleep(ctx, followEvery) {
			if parent.Err() != nil {
				return s, context.Cause(parent)
			}
			return s, &cli.Failure{
				Code: cli.ExitUnavailable, Err: fmt.Errorf("%s: timed out after %s: %s", what, r.Timeout, left),
				Hint: `The change continues in the background. Check "runnel cluster status", or use a longer --timeout.`,
			}
		}
	}
}

// finish follows a change to its end, and then prints the result as done does.
func (r *clusterCmd) finish(ctx context.Context, c *client.Client, what string, until func(*client.ClusterStatus) (left string), format string, args ...any) error {
	s, err := r.follow(ctx, c, what, until)
	if err != nil {
		return err
	}
	return r.done(&s, format, args...)
}

func retryLater(err error) bool {
	var e *stream.Error
	return errors.As(err, &e) && e.Retryable()
}

// done tells the result: a sentence, or the whole status as JSON.
func (r *clusterCmd) done(s *client.ClusterStatus, format string, args ...any) error {
	if r.JSON() && s != nil {
		survey := &doctor.Survey{Status: *s}
		r.diagnose(survey)
		view := viewOfCluster(survey)
		view.Balance = r.balance(s)
		return cli.PrintJSON(r.Out, view)
	}
	r.Say(format, args...)
	return nil
}

// nodeOf finds the node that was named by the beginning of its id, or by its address for
// other nodes: a member, if a node that was removed had the same.
func nodeOf(s *client.ClusterStatus, name string) (client.NodeStatus, error) {
	var found []client.NodeStatus
	for _, n := range s.Nodes {
		if n.Peer == name {
			if n.State != client.NodeRemoved {
				return n, nil
			}
			found = []client.NodeStatus{n}
			continue
		}
		if len(name) <= len(n.ID) && n.ID[:len(name)] == name {
			found = append(found, n)
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return client.NodeStatus{}, stream.Errorf(stream.CodeNotFound, "node %s not found in the cluster", name)
	}
	return client.NodeStatus{}, stream.Errorf(stream.CodeInvalidArgument, "%q matches %d nodes; use a longer prefix", name, len(found))
}

// lookUp asks for the status and finds a node in it.
func lookUp(ctx context.Context, c *client.Client, name string) (client.ClusterStatus, client.NodeStatus, error) {
	s, err := c.ClusterStatus(ctx)
	if err != nil {
		return s, client.NodeStatus{}, err
	}
	n, err := nodeOf(&s, name)
	return s, n, err
}

func oneNode(_ *cobra.Command, args []string) error {
	if len(args) != 1 || args[0] == "" {
		return cli.Usage("specify one node")
	}
	return nil
}
