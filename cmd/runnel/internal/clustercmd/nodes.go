package clustercmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
)

func newClusterAdd(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "the node has joined")
	cmd := &cobra.Command{
		Use:   "add HOST:PORT",
		Short: "Add a node that was started without --join",
		Long: `Invite a node that is waiting for a cluster. HOST:PORT is its --peer address. The node joins and receives replicas
automatically. A node started with "runnel server --join" and the address of any member does not need this command.
Neither does a node from "runnel cluster bundle --add".`,
		Example: "  runnel server --data-dir /var/lib/runnel --peer 10.0.0.4:7072   # on the new machine\n  runnel cluster add 10.0.0.4:7072",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return cli.Usage("specify one address as HOST:PORT")
			}
			if err := config.Address(new(string))(args[0]); err != nil {
				return cli.Usage("%w", err)
			}
			return nil
		},
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		addr := args[0]
		if err := c.Invite(ctx, addr); err != nil {
			return err
		}
		if !r.Wait {
			return r.done(nil, "invited the node at %s", addr)
		}
		joined := ""
		s, err := r.follow(ctx, c, "waiting until "+addr+" has joined", func(s *client.ClusterStatus) string {
			for _, n := range s.Nodes {
				if n.Peer == addr && n.State != client.NodeRemoved && n.Reached {
					joined = n.ID
					return ""
				}
			}
			return "the node has not joined yet"
		})
		if err != nil {
			return err
		}
		return r.done(&s, "node %s at %s has joined", joined, addr)
	})
}

// held tells what a node still holds; "" if it can be removed.
func held(s *client.ClusterStatus, node string) string {
	var groups []string
	for i := range s.Groups {
		g := &s.Groups[i]
		m, member := g.Member(node)
		switch {
		case g.ID == 0 && g.Leader == "" || g.ID != 0 && len(g.Members) == 0:
			groups = append(groups, cli.GroupName(g.ID)+" (has no leader)")
		case g.ID == 0 && m.Voter, g.ID != 0 && member, slices.Contains(g.Wanted, node):
			groups = append(groups, cli.GroupName(g.ID))
		}
	}
	switch {
	case len(groups) == 0:
		return ""
	case len(groups) > 4:
		return cli.Plural(len(groups), "group") + " left"
	}
	return fmt.Sprintf("group %s left", strings.Join(groups, ", "))
}

func newClusterDrain(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "the node holds no replicas")
	cmd := &cobra.Command{
		Use:   "drain NODE",
		Short: "Move all replicas off a node",
		Long: `Move all replicas and leaderships off a node. Each replica is copied to another node before it is removed. The
command is rejected unless the other nodes can hold all replicas.

The node remains a member and still serves requests. Afterwards, return it to service with "runnel cluster undrain"
or remove it permanently with "runnel cluster remove".`,
		Example: "  runnel cluster drain 4f1d",
		Args:    oneNode,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		now, n, err := lookUp(ctx, c, args[0])
		if err != nil {
			return err
		}
		if n.State == client.NodeRemoved {
			return r.done(&now, "node %s has been removed", n.ID)
		}
		if err := c.Drain(ctx, n.ID); err != nil {
			return err
		}
		if !r.Wait {
			return r.done(nil, "node %s is draining", n.ID)
		}
		return r.finish(ctx, c, "draining "+n.ID, func(s *client.ClusterStatus) string {
			if s.Stale {
				return "the metadata group has no leader"
			}
			return held(s, n.ID)
		}, `node %s is drained; you can stop it, or remove it with "runnel cluster remove %s"`, n.ID, n.ID)
	})
}

func newClusterUndrain(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "")
	cmd := &cobra.Command{
		Use:     "undrain NODE",
		Short:   "Return a drained node to service",
		Long:    "Allow a draining or drained node to hold replicas and lead groups again. Replicas move back gradually;\n\"runnel cluster balance\" speeds this up.",
		Example: "  runnel cluster undrain 4f1d",
		Args:    oneNode,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		s, n, err := lookUp(ctx, c, args[0])
		if err == nil {
			err = c.Activate(ctx, n.ID)
		}
		if err != nil {
			return err
		}
		return r.done(&s, "node %s is active", n.ID)
	})
}

func newClusterRemove(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "")
	cmd := &cobra.Command{
		Use:   "remove NODE",
		Short: "Permanently remove a drained node",
		Long: `Permanently remove a drained node from the cluster. The command is rejected while the node holds a replica or is a
voter, so it cannot lose data. Drain the node first, or use "runnel cluster replace" for a lost node.

A removed node cannot rejoin. To reuse the machine, start it with an empty data directory.`,
		Example: "  runnel cluster drain 4f1d && runnel cluster remove 4f1d",
		Args:    oneNode,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		s, n, err := lookUp(ctx, c, args[0])
		if err == nil {
			err = c.RemoveNode(ctx, n.ID)
		}
		if err != nil {
			return err
		}
		return r.done(&s, "node %s has been removed", n.ID)
	})
}
