package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/config"
)

func newClusterAdd(std stdio) *cobra.Command {
	r := newClusterCmd(std, "it has joined")
	cmd := &cobra.Command{
		Use:   "add HOST:PORT",
		Short: "Invite a node that waits for a cluster",
		Long: `Tell a node that was started without a cluster where this one is; HOST:PORT is its --peer address. It joins, and gets replicas
by itself. Nodes normally need no invitation: "runnel server --join" with the address of any member joins by itself.`,
		Example: "  runnel server --data-dir /var/lib/runnel --peer 10.0.0.4:7072   # on the new machine\n  runnel cluster add 10.0.0.4:7072",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usage("name one address, HOST:PORT")
			}
			if err := config.Address(new(string))(args[0]); err != nil {
				return usage("%w", err)
			}
			return nil
		},
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		addr := args[0]
		if err := c.Invite(ctx, addr); err != nil {
			return err
		}
		if !r.wait.wait {
			return r.done(nil, "the node at %s is invited", addr)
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
			groups = append(groups, groupName(g.ID)+" (has no leader)")
		case g.ID == 0 && m.Voter, g.ID != 0 && member, slices.Contains(g.Wanted, node):
			groups = append(groups, groupName(g.ID))
		}
	}
	switch {
	case len(groups) == 0:
		return ""
	case len(groups) > 4:
		return plural(len(groups), "group") + " left"
	}
	return fmt.Sprintf("group %s left", join(groups))
}

func join(words []string) string {
	text := words[0]
	for _, w := range words[1:] {
		text += ", " + w
	}
	return text
}

func newClusterDrain(std stdio) *cobra.Command {
	r := newClusterCmd(std, "it holds nothing")
	cmd := &cobra.Command{
		Use:   "drain NODE",
		Short: "Move everything off a node",
		Long: `Move every replica and every lead off a node, each copied to another node before it goes. The node stays a member and serves
calls; "runnel cluster undrain" gives it work again, "runnel cluster remove" lets it go for good. Refused unless the other nodes
can hold every replica.`,
		Example: "  runnel cluster drain 4f1d",
		Args:    oneNode,
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		now, n, err := lookUp(ctx, c, args[0])
		if err != nil {
			return err
		}
		if n.State == client.NodeRemoved {
			return r.done(&now, "node %s is no member any more", n.ID)
		}
		if err := c.Drain(ctx, n.ID); err != nil {
			return err
		}
		if !r.wait.wait {
			return r.done(nil, "node %s is draining", n.ID)
		}
		s, err := r.empty(ctx, c, "draining "+n.ID, n.ID)
		if err != nil {
			return err
		}
		return r.done(&s, "node %s holds nothing any more; it can be stopped, or removed with \"runnel cluster remove %s\"", n.ID, n.ID)
	})
}

// empty waits until a node holds nothing.
func (r *clusterCmd) empty(ctx context.Context, c *client.Client, what, node string) (client.ClusterStatus, error) {
	return r.follow(ctx, c, what, func(s *client.ClusterStatus) string {
		if s.Stale {
			return "the metadata has no leader"
		}
		return held(s, node)
	})
}

func newClusterUndrain(std stdio) *cobra.Command {
	r := newClusterCmd(std, "")
	cmd := &cobra.Command{
		Use:     "undrain NODE",
		Short:   "End the drain of a node",
		Long:    "Let a node that drains, or was drained, hold replicas and lead again. They come slowly; \"runnel cluster balance\" hurries.",
		Example: "  runnel cluster undrain 4f1d",
		Args:    oneNode,
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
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

func newClusterRemove(std stdio) *cobra.Command {
	r := newClusterCmd(std, "")
	cmd := &cobra.Command{
		Use:   "remove NODE",
		Short: "Let a node that holds nothing leave for ever",
		Long: `Take a drained node out of the cluster. It is refused while the node holds a replica or votes, so it loses nothing; drain the node
first, or replace one that is lost. A removed node never comes back: to use the machine again, give it an empty data directory.`,
		Example: "  runnel cluster drain 4f1d && runnel cluster remove 4f1d",
		Args:    oneNode,
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		s, n, err := lookUp(ctx, c, args[0])
		if err == nil {
			err = c.RemoveNode(ctx, n.ID)
		}
		if err != nil {
			return err
		}
		return r.done(&s, "node %s is no member any more", n.ID)
	})
}
