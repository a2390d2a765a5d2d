package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/config"
)

func newClusterBalance(std stdio) *cobra.Command {
	r := newClusterCmd(std, "nothing moves any more")
	cmd := &cobra.Command{
		Use:   "balance",
		Short: "Even out replicas and leaders at once",
		Long: `Have replicas and leaders spread evenly over the nodes now. The cluster does so by itself, but slowly, one move at a time with
pauses; this takes the pauses away for a minute.`,
		Example: "  runnel cluster balance",
		Args:    cobra.NoArgs,
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		if err := c.Balance(ctx); err != nil {
			return err
		}
		if !r.wait.wait {
			return r.done(nil, "the cluster evens out replicas and leaders")
		}
		last, since := "", time.Now()
		s, err := r.follow(ctx, c, "balancing", func(s *client.ClusterStatus) string {
			if now := arrangement(s); now != last || len(s.Todo) > 0 {
				last, since = now, time.Now()
			}
			switch {
			case len(s.Todo) > 0:
				return s.Todo[0]
			case time.Since(since) < settled:
				return "looking whether anything moves"
			}
			return ""
		})
		if err != nil {
			return err
		}
		return r.done(&s, "the cluster is balanced")
	})
}

// arrangement is which nodes hold and lead the groups, in one word.
func arrangement(s *client.ClusterStatus) string {
	text := ""
	for _, g := range s.Groups {
		text += fmt.Sprint(g.ID, g.Leader, g.Members, g.Wanted)
	}
	return text
}

// groupAndNode reads the arguments of commands about one replica.
func groupAndNode(_ *cobra.Command, args []string) error {
	if len(args) != 2 || args[1] == "" {
		return usage("name a group and a node")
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
		return 0, usage("%q is no group: name its number, or metadata", text)
	}
	return uint32(id), nil
}

func newClusterTransfer(std stdio) *cobra.Command {
	r := newClusterCmd(std, "the node leads")
	cmd := &cobra.Command{
		Use:   "transfer GROUP NODE",
		Short: "Hand the lead of a group to a node",
		Long: `Hand the lead of a group to a node that has a replica of it and has caught up. GROUP is a number, or "metadata". Writes to the
group pause for a moment. The cluster may move the lead on later to even it out.`,
		Example: "  runnel cluster transfer 2 4f1d\n  runnel cluster transfer metadata 4f1d",
		Args:    groupAndNode,
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		group, err := groupID(args[0])
		if err != nil {
			return err
		}
		s, n, err := lookUp(ctx, c, args[1])
		if err != nil {
			return err
		}
		if g, ok := s.Group(group); !ok {
			return &failure{exitNotFound, fmt.Errorf("there is no group %d", group), `"runnel cluster status" shows the groups there are.`}
		} else if g.Leader == n.ID {
			return r.done(&s, "node %s leads group %s already", n.ID, groupName(group))
		} else if m, member := g.Member(n.ID); !member || !m.Voter {
			return &failure{exitInUse, fmt.Errorf("node %s has no vote in group %s and can not lead it", n.ID, groupName(group)), `"runnel cluster status" shows who has replicas of it.`}
		}
		if err := c.Transfer(ctx, group, n.ID); err != nil {
			return err
		}
		if !r.wait.wait {
			return r.done(nil, "the lead of group %s is handed to node %s", groupName(group), n.ID)
		}
		s, err = r.follow(ctx, c, "handing over group "+groupName(group), func(s *client.ClusterStatus) string {
			if g, _ := s.Group(group); g.Leader != n.ID {
				return "led by " + dash(g.Leader)
			}
			return ""
		})
		if err != nil {
			return err
		}
		return r.done(&s, "node %s leads group %s", n.ID, groupName(group))
	})
}

func newClusterRebuild(std stdio) *cobra.Command {
	r := newClusterCmd(std, "the copy is complete")
	cmd := &cobra.Command{
		Use:   "rebuild GROUP NODE",
		Short: "Make a node's copy of a group again from the others",
		Long: `Remove a node's copy of a group, which is damaged or stands still, and have it made again from the other replicas. The node must not
lead the group. Until the copy is complete the group has one replica fewer. A node whose metadata is damaged is replaced instead.`,
		Example: "  runnel cluster rebuild 2 4f1d",
		Args:    groupAndNode,
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		group, err := groupID(args[0])
		if err != nil {
			return err
		}
		s, n, err := lookUp(ctx, c, args[1])
		if err != nil {
			return err
		}
		if _, ok := s.Group(group); !ok {
			return &failure{exitNotFound, fmt.Errorf("there is no group %d", group), `"runnel cluster status" shows the groups there are.`}
		}
		if err := c.Rebuild(ctx, group, n.ID); err != nil {
			return err
		}
		if !r.wait.wait {
			return r.done(nil, "the copy of group %d on node %s is made again", group, n.ID)
		}
		s, err = r.follow(ctx, c, fmt.Sprintf("rebuilding group %d on %s", group, n.ID), func(s *client.ClusterStatus) string {
			return unfit(s, group, n.ID)
		})
		if err != nil {
			return err
		}
		return r.done(&s, "node %s has a complete copy of group %d", n.ID, group)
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
		return "waiting for the new copy"
	case r.Quarantined != "":
		return "the copy is out of service"
	case !m.Voter, r.Applied+closeBehind < g.Last:
		return number(g.Last-min(r.Applied, g.Last)) + " entries behind"
	}
	return ""
}

func newClusterFinalize(std stdio) *cobra.Command {
	r := newClusterCmd(std, "")
	var version int
	r.settings.Add(config.Setting{
		Name: "format-version", Usage: "`NUMBER` of the version to use; 0 is the newest that a node knows", Default: "0", Parse: config.Int(&version, 0, 1<<20),
	})
	cmd := &cobra.Command{
		Use:   "finalize",
		Short: "Use the newest formats, after an upgrade of all nodes",
		Long: `Use the formats of entries, wire and disk that an upgrade has brought. It is refused while a node runs an older program. Until
then a node may be taken back to the older program; afterwards there is no way back.`,
		Example: "  runnel cluster finalize",
		Args:    cobra.NoArgs,
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		if err := c.Finalize(ctx, uint32(version)); err != nil { //nolint:gosec // config.Int bounds it
			return err
		}
		s, err := c.ClusterStatus(ctx)
		if err != nil {
			return err
		}
		return r.done(&s, "the cluster uses version %d", s.Version)
	})
}
