package clustercmd

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/stream"
)

// groupAndNode reads the arguments of commands about one replica.
func groupAndNode(_ *cobra.Command, args []string) error {
	if len(args) != 2 || args[1] == "" {
		return cli.Usage("specify a group and a node")
	}
	_, err := groupID(args[0])
	return err
}

func groupID(text string) (uint32, error) {
	if text == "metadata" {
		return 0, nil
	}
	id, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0, cli.Usage(`invalid group %q: use a group number or "metadata"`, text)
	}
	return uint32(id), nil
}

// lookUpReplica asks for the status, and finds the group and the node of [groupAndNode] in it.
func lookUpReplica(ctx context.Context, c *client.Client, args []string) (s client.ClusterStatus, group uint32, n client.NodeStatus, err error) {
	if group, err = groupID(args[0]); err == nil {
		s, n, err = lookUp(ctx, c, args[1])
	}
	if _, ok := s.Group(group); err == nil && !ok {
		err = &cli.Failure{Code: cli.ExitNotFound, Err: fmt.Errorf("group %d not found", group), Hint: `Run "runnel cluster status" to list the groups.`}
	}
	return s, group, n, err
}

func newClusterTransfer(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "the node is the leader")
	cmd := &cobra.Command{
		Use:   "transfer GROUP NODE",
		Short: "Transfer the leadership of a Raft group to a node",
		Long: `Transfer the leadership of a Raft group to a node that has an up-to-date replica of it. GROUP is a number or
"metadata". Writes to the group pause briefly. Automatic rebalancing may move the leadership again later.`,
		Example: "  runnel cluster transfer 2 4f1d\n  runnel cluster transfer metadata 4f1d",
		Args:    groupAndNode,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		s, group, n, err := lookUpReplica(ctx, c, args)
		if err != nil {
			return err
		}
		if g, _ := s.Group(group); g.Leader == n.ID {
			return r.done(&s, "node %s already leads group %s", n.ID, cli.GroupName(group))
		} else if m, member := g.Member(n.ID); !member || !m.Voter {
			return &cli.Failure{Code: cli.ExitInUse, Err: fmt.Errorf("node %s is not a voter in group %s and cannot lead it", n.ID, cli.GroupName(group)), Hint: `Run "runnel cluster status" to list the group's replicas.`}
		}
		if err := c.Transfer(ctx, group, n.ID); err != nil {
			return err
		}
		if !r.Wait {
			return r.done(nil, "transferring the leadership of group %s to node %s", cli.GroupName(group), n.ID)
		}
		return r.finish(ctx, c, "transferring the leadership of group "+cli.GroupName(group), func(s *client.ClusterStatus) string {
			if g, _ := s.Group(group); g.Leader != n.ID {
				return "led by " + cli.Dash(g.Leader)
			}
			return ""
		}, "node %s leads group %s", n.ID, cli.GroupName(group))
	})
}

func newClusterRebuild(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "the replica has caught up")
	cmd := &cobra.Command{
		Use:   "rebuild GROUP NODE",
		Short: "Rebuild a node's replica of a group from the other replicas",
		Long: `Delete a node's corrupt or stuck replica of a Raft group and copy it again from the other replicas. The node must
not be the group's leader. The group has one replica fewer until the copy is complete. Corrupt replicas are normally
rebuilt automatically, after another copy has been verified; try "runnel cluster verify" first.`,
		Example: "  runnel cluster rebuild 2 4f1d",
		Args:    groupAndNode,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		_, group, n, err := lookUpReplica(ctx, c, args)
		if err != nil {
			return err
		}
		if err := c.Rebuild(ctx, group, n.ID); err != nil {
			return err
		}
		if !r.Wait {
			return r.done(nil, "rebuilding the replica of group %d on node %s", group, n.ID)
		}
		return r.finish(ctx, c, fmt.Sprintf("rebuilding group %d on %s", group, n.ID), func(s *client.ClusterStatus) string {
			return unfit(s, group, n.ID)
		}, "node %s has a complete replica of group %d", n.ID, group)
	})
}

// closeBehind is how many entries a copy may be behind and be called complete.
const closeBehind = 128

// unfit is what is wrong with a node's copy of a group; "" if nothing is.
func unfit(s *client.ClusterStatus, group uint32, node string) string {
	g, _ := s.Group(group)
	m, member := g.Member(node)
	n, _ := s.Node(node)
	r, here := n.Replica(group)
	switch {
	case !member, !here:
		return "waiting for the new replica"
	case r.Quarantined != "":
		return "the replica is quarantined"
	case !m.Voter, r.Applied+closeBehind < g.Last:
		return cli.Number(g.Last-min(r.Applied, g.Last)) + " entries behind"
	}
	return ""
}

func newClusterFinalize(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "")
	var version int
	r.Settings.Add(config.Setting{
		Name: "format-version", Usage: "format version `NUMBER` to switch to; 0 selects the newest that any node supports", Default: "0", Parse: config.Int(&version, 0, 1<<20),
	})
	cmd := &cobra.Command{
		Use:   "finalize",
		Short: "Switch to the newest formats after upgrading all nodes",
		Long: `Switch the cluster to the log, wire and disk formats of the new release. The command is rejected while any node runs
an older release. You can downgrade nodes before finalizing, but not afterwards. It also works on a standalone node.`,
		Example: "  runnel cluster finalize",
		Args:    cobra.NoArgs,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		if err := c.Finalize(ctx, uint32(version)); err != nil { //nolint:gosec // config.Int bounds it
			return err
		}
		s, err := c.ClusterStatus(ctx)
		if stream.CodeOf(err) == stream.CodeInvalidArgument { // a standalone node has no cluster status
			return r.done(nil, "the standalone node is finalized")
		}
		if err != nil {
			return err
		}
		return r.done(&s, "the cluster uses format version %d", s.Version)
	})
}
