package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/doctor"
)

func newClusterStatus(std cli.Stdio) *cobra.Command {
	r := newClusterCmd(std, "")
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show nodes, Raft groups, load, alarms and pending actions",
		Long: `Show the health and clock skew of every node, the leader and replicas of every Raft group, replication lag, and
actions that are pending or blocked. If the metadata group has no leader, the output is the queried node's own view
and is marked STALE.

Alarms report what needs an operator, such as a full disk, damaged data, or a stalled trigger or queue. They do not
affect the exit code; "runnel doctor" exits with 1 if records are at risk. In JSON, "findings" has them all, and "alarms"
omits those about users' resources. A standalone node shows only its alarms, and the exit code is 10.

LEADS and HOLDS count the data groups that a node leads and has a replica of. LED is a node's share of the last
minute's puts as a leader, WRITTEN its share as any replica, and FAIR the share that it should have.`,
		Example: "  runnel cluster status\n  runnel cluster status --output json | jq '.nodes[] | select(.reached | not) | .id'",
		Args:    cobra.NoArgs,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		survey, err := doctor.TakeSurvey(ctx, c)
		if err != nil {
			return err
		}
		view := viewOfCluster(survey)
		if !view.Standalone {
			view.Balance = r.balance(&survey.Status)
		}
		if r.JSON() {
			return cmp.Or(cli.PrintJSON(r.Out, view), survey.NoCluster)
		}
		state, _ := survey.State()
		alarms, _ := survey.AlarmLines()
		if len(alarms) > 0 {
			state += "; " + cli.Plural(len(alarms), "alarm")
		}
		if view.Standalone {
			fmt.Fprintf(r.Out, "standalone node %s, format version %d, %s\n", view.ToldBy, view.Version, state)
		} else {
			fmt.Fprintf(r.Out, "cluster %s, format version %d, %s\n\n", view.Cluster, view.Version, state)
			if err := r.printTables(&survey.Status, view.Findings); err != nil {
				return err
			}
			fmt.Fprintln(r.Out)
			if err := r.printBalance(view.Balance); err != nil {
				return err
			}
		}
		r.printList("alarms", alarms)
		r.printList("to do", view.Todo)
		if view.Tier != nil {
			r.printTier(view.Tier, alarms)
		}
		return survey.NoCluster
	})
}

func (r *clusterCmd) printList(title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(r.Out, "\n%s:\n  %s\n", title, strings.Join(lines, "\n  "))
	}
}

// printTables prints the nodes and the groups.
func (r *clusterCmd) printTables(s *client.ClusterStatus, alarms []doctor.Finding) error {
	t := cli.NewTable(r.Out, "NODE", "STATE", "ZONE", "HEALTH", "CLOCK", "LEADS", "HOLDS", "PEER", "AWS", "GRPC", "ADMIN")
	for i := range s.Nodes {
		n := &s.Nodes[i]
		leads, holds := shares(s, n.ID)
		t.Row(n.ID, n.State, cli.Dash(n.Zone), nodeHealth(n, alarms), skew(n), leads, holds, cli.Dash(n.Peer), cli.Dash(n.HTTP), cli.Dash(n.GRPC), cli.Dash(n.Admin))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(r.Out)
	name := shortNames(s)
	t = cli.NewTable(r.Out, "GROUP", "LEADER", "SHARDS", "LOG", "REPLICAS")
	for i := range s.Groups {
		g := &s.Groups[i]
		leader := "none"
		if g.Leader != "" {
			leader = name(g.Leader)
		}
		t.Row(cli.GroupName(g.ID), leader, g.Shards, g.Last, strings.Join(replicas(s, g, name), ", "))
	}
	return t.Flush()
}

// shares are of how many data groups a node leads and holds a replica.
func shares(s *client.ClusterStatus, node string) (leads, holds int) {
	for i := range s.Groups {
		g := &s.Groups[i]
		if g.ID == 0 {
			continue
		}
		if g.Leader == node {
			leads++
		}
		if _, ok := g.Member(node); ok {
			holds++
		}
	}
	return leads, holds
}

func nodeHealth(n *client.NodeStatus, alarms []doctor.Finding) string {
	switch {
	case n.State == client.NodeRemoved:
		return "-"
	case !n.Reached && n.LostFor > 0:
		return "LOST for " + cli.Took(n.LostFor.Round(time.Second))
	case !n.Reached:
		return "LOST"
	case n.NotReady != "":
		return "not ready"
	case slices.ContainsFunc(alarms, func(f doctor.Finding) bool { return f.Node == n.ID }):
		return "ALARM"
	}
	return "ok"
}

func skew(n *client.NodeStatus) string {
	if !n.Reached {
		return "-"
	}
	return fmt.Sprintf("%+d ms", n.ClockSkew.Milliseconds())
}

// leastShort is how many digits of a node's id are shown at least.
const leastShort = 6

// shortNames shortens ids as far as they stay different.
func shortNames(s *client.ClusterStatus) func(string) string {
	for n := leastShort; ; n++ {
		seen := map[string]bool{}
		for _, node := range s.Nodes {
			seen[node.ID[:min(n, len(node.ID))]] = true
		}
		if len(seen) == len(s.Nodes) || n >= 16 {
			return func(id string) string { return id[:min(n, len(id))] }
		}
	}
}

// replicas tells of each replica of a group what is special about it.
func replicas(s *client.ClusterStatus, g *client.GroupStatus, name func(string) string) []string {
	var out []string
	if g.Leader == "" {
		return orphans(s, g, name)
	}
	for _, m := range g.Members {
		if note := replicaNote(s, g, m); note != "" {
			out = append(out, name(m.Node)+" ("+note+")")
		} else {
			out = append(out, name(m.Node))
		}
	}
	for _, id := range g.Wanted {
		if _, ok := g.Member(id); !ok {
			out = append(out, name(id)+" (planned)")
		}
	}
	return out
}

// orphans are the replicas of a group that nobody leads: where they are to be.
func orphans(s *client.ClusterStatus, g *client.GroupStatus, name func(string) string) []string {
	var out []string
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if g.ID == 0 && n.State == client.NodeRemoved || g.ID != 0 && !slices.Contains(g.Wanted, n.ID) {
			continue
		}
		text := name(n.ID)
		switch r, here := n.Replica(g.ID); {
		case !n.Reached:
			text += " (LOST)"
		case !here:
			text += " (not created yet)"
		case r.Quarantined != "":
			text += " (QUARANTINED)"
		default:
			text += fmt.Sprintf(" (up to %d)", max(r.Last, r.Applied))
		}
		out = append(out, text)
	}
	return out
}

func replicaNote(s *client.ClusterStatus, g *client.GroupStatus, m client.GroupMember) string {
	var notes []string
	n, _ := s.Node(m.Node)
	r, here := n.Replica(g.ID)
	switch {
	case !n.Reached:
		notes = append(notes, "LOST")
	case !here:
		notes = append(notes, "not created yet")
	case r.Quarantined != "":
		notes = append(notes, "QUARANTINED")
	case m.Node != g.Leader && g.Last > max(r.Last, r.Applied):
		notes = append(notes, cli.Number(g.Last-max(r.Last, r.Applied))+" behind")
	}
	if !m.Voter {
		notes = append(notes, "non-voter")
	}
	return strings.Join(notes, ", ")
}

func (r *clusterCmd) printTier(v *tierView, printed []string) {
	fmt.Fprintf(r.Out, "\ntiered storage: %s uploaded (%s without a local copy), %s local, %s to upload\n",
		cli.Size(v.RemoteBytes), cli.Size(v.EvictedBytes), cli.Size(v.LocalBytes), cli.Size(v.PendingBytes))
	for _, alarm := range v.Alarms {
		if !slices.Contains(printed, alarm) {
			fmt.Fprintln(r.Out, "  "+alarm)
		}
	}
}
