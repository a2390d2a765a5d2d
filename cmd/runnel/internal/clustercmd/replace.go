package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
)

func newClusterReplace(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "the node is replaced")
	var with string
	r.Settings.Add(config.Setting{Name: "with", Usage: "`NODE` that takes over the replicas (default: any suitable node)", Parse: cli.AnyText(&with)})
	cmd := &cobra.Command{
		Use:   "replace NODE",
		Short: "Move a node's replicas to another node, then remove it",
		Long: `Copy the replicas of a lost node from the remaining replicas to another node, then remove the lost node. Start the new node
with an empty data directory and --join with the address of any member. A node that still responds is replaced in the same way,
and can be stopped at the end.

The command first waits until a node that can take over has joined, and then until its replicas are complete. --timeout limits
each wait. With --wait=off it waits for neither and does not remove the old node: remove it when it is empty.`,
		Example: "  runnel server --data-dir /var/lib/runnel --peer 10.0.0.4:7072 --join 10.0.0.1:7072   # on the new machine\n  runnel cluster replace 4f1d",
		Args:    oneNode,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		return r.replace(ctx, c, args[0], with)
	})
}

func (r *clusterCmd) replace(ctx context.Context, c *client.Client, name, with string) error {
	before, err := c.ClusterStatus(ctx)
	if err != nil {
		return err
	}
	old, err := NodeOrNamesake(&before, name, false)
	if err != nil {
		return err
	}
	s := before
	if r.Wait && old.State != client.NodeRemoved {
		if s, err = r.awaitSuccessor(ctx, c, s, old.ID, with); err != nil {
			return err
		}
	}
	var successor client.NodeStatus
	if with != "" {
		if successor, err = NodeOrNamesake(&s, with, true); err != nil {
			return err
		}
	}
	if err := c.ReplaceNode(ctx, old.ID, successor.ID); err != nil {
		return err
	}
	if !r.Wait {
		return r.done(nil, `moving the replicas of node %s; when it is empty, remove it with "runnel cluster remove %s"`, old.ID, old.ID)
	}
	s, err = r.follow(ctx, c, "replacing "+old.ID, func(s *client.ClusterStatus) string { return replacementLeft(&before, s, old.ID) })
	if err == nil {
		err = c.RemoveNode(ctx, old.ID)
	}
	if err != nil {
		return err
	}
	return r.done(&s, "node %s has been replaced and removed", old.ID)
}

// NodeOrNamesake is nodeOf for an address that two members may share, because a new
// node can take the address of a lost one. It prefers the member whose Reached is reached.
func NodeOrNamesake(s *client.ClusterStatus, name string, reached bool) (client.NodeStatus, error) {
	for _, n := range s.Nodes {
		if n.Peer == name && n.State != client.NodeRemoved && n.Reached == reached {
			return n, nil
		}
	}
	return nodeOf(s, name)
}

// awaitSuccessor waits until a node can take over from old, and returns the newest
// status. A timeout is not an error: the cluster then rejects the replacement, with
// its reason.
func (r *clusterCmd) awaitSuccessor(ctx context.Context, c *client.Client, s client.ClusterStatus, old, with string) (client.ClusterStatus, error) {
	missing := successorMissing(&s, old, with)
	if missing == "" {
		return s, nil
	}
	fmt.Fprintf(r.Err, "%s; waiting up to %s for a new node to join\n", missing, r.Timeout)
	_, err := r.follow(ctx, c, "waiting for a new node", func(now *client.ClusterStatus) string {
		s = *now
		return successorMissing(now, old, with)
	})
	if timeout := (*cli.Failure)(nil); errors.As(err, &timeout) && ctx.Err() == nil {
		err = nil
	}
	return s, err
}

// successorMissing returns why no node can take over from old yet, or "" if one can.
func successorMissing(s *client.ClusterStatus, old, with string) string {
	if with != "" {
		if n, err := NodeOrNamesake(s, with, true); err != nil || !n.Reached {
			return "node " + with + " has not joined or does not respond"
		}
	}
	for _, g := range s.Groups {
		spare := func(n client.NodeStatus) bool {
			return n.State == client.NodeActive && n.Reached && !slices.Contains(g.Wanted, n.ID)
		}
		if slices.Contains(g.Wanted, old) && !slices.ContainsFunc(s.Nodes, spare) {
			return "no node can take over group " + cli.GroupName(g.ID)
		}
	}
	return ""
}

// replacementLeft returns what a replacement of old still waits for, or "" if it is
// complete: old holds nothing, and the nodes that took over vote and are ready, so
// the operator can safely stop another node.
func replacementLeft(before, now *client.ClusterStatus, old string) string {
	if now.Stale {
		return "the metadata group has no leader"
	}
	if left := held(now, old); left != "" {
		return left
	}
	for _, g := range now.Groups {
		was, _ := before.Group(g.ID)
		if g.ID == 0 && voters(&g) < min(voters(&was), now.Replication) {
			return "the metadata group lacks a voter"
		}
		for _, id := range g.Wanted {
			m, _ := g.Member(id)
			n, _ := now.Node(id)
			switch {
			case slices.Contains(was.Wanted, id):
			case !m.Voter:
				return fmt.Sprintf("node %s is still copying group %d", id, g.ID)
			case !n.Reached || n.NotReady != "":
				return "node " + id + " is not ready"
			}
		}
	}
	return ""
}

func voters(g *client.GroupStatus) (n int) {
	for _, m := range g.Members {
		if m.Voter {
			n++
		}
	}
	return n
}
