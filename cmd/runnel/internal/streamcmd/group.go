package streamcmd

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/stream"
)

// Group returns "runnel group".
func Group(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "group",
		Short:   "List, describe, reset and delete the consumer groups of a stream",
		GroupID: "use",
		Long: `List, describe, reset and delete the consumer groups of a stream.

The members of a consumer group divide the stream's shards among themselves, and the group stores their checkpoints.
A group is created when its first member joins.`,
		Example: `  runnel group list orders
  runnel group describe orders billing
  runnel group reset orders billing --to 2h`,
	}
	cmd.AddCommand(newGroupList(std), newGroupDescribe(std), newGroupReset(std), newGroupDelete(std))
	return cmd
}

// streamAndGroup takes the two arguments of a command: a stream and one of its groups.
func streamAndGroup(_ *cobra.Command, args []string) error {
	if len(args) != 2 || args[1] == "" {
		return cli.Usage("specify a stream and a consumer group")
	}
	return stream.CheckFullName(args[0])
}

// GroupView is a consumer group as --output json shows it.
type GroupView struct {
	Name       string            `json:"name"`
	Members    int               `json:"members"`
	Generation uint64            `json:"generation"`
	Created    string            `json:"created"`
	Filter     string            `json:"filter,omitempty"`
	MemberList []groupMemberView `json:"memberList,omitempty"`
	Shards     []groupShardView  `json:"shards,omitempty"`
}

type groupMemberView struct {
	ID            string `json:"id"`
	Label         string `json:"label,omitempty"`
	Shards        int    `json:"shards"`
	Joined        string `json:"joined"`
	LastHeartbeat string `json:"lastHeartbeat"`
}

type groupShardView struct {
	ID           string `json:"id"`
	State        string `json:"state"` // reading, idle, waiting or finished
	Owner        string `json:"owner,omitempty"`
	Epoch        uint64 `json:"epoch"`
	Next         uint64 `json:"next"`
	Checkpointed string `json:"checkpointed,omitempty"`
	LagRecords   uint64 `json:"lagRecords"`
	LagMs        int64  `json:"lagMs"`
}

func viewOfGroup(g client.ConsumerGroup) GroupView {
	return GroupView{Name: g.Name, Members: g.Members, Generation: g.Generation, Created: cli.Moment(g.Created), Filter: g.Filter}
}

func allGroups(ctx context.Context, c *client.Client, name string) ([]GroupView, error) {
	views := []GroupView{}
	for after, more := "", true; more; {
		groups, m, err := c.ListGroups(ctx, name, after, 1000)
		if err != nil {
			return nil, err
		}
		for _, g := range groups {
			views, after = append(views, viewOfGroup(g)), g.Name
		}
		more = m && len(groups) > 0
	}
	return views, nil
}

func newGroupList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream, "table", "json")
	cmd := &cobra.Command{
		Use:     "list STREAM",
		Short:   "List the consumer groups of a stream",
		Example: "  runnel group list orders",
		Args:    remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		views, err := allGroups(ctx, c, args[0])
		if err != nil {
			return err
		}
		none := "Stream " + args[0] + " has no consumer groups."
		return remote.List(r, views, none, []string{"NAME", "MEMBERS", "CREATED"}, func(t *cli.Table, v GroupView) {
			t.Row(v.Name, v.Members, v.Created)
		})
	})
}

func newGroupReset(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream)
	var to, shard string
	r.Settings.Add(config.Setting{
		Name: "to", Usage: "`PLACE` to resume from: horizon, latest, a date or time (ISO 8601, UTC unless it has a zone), a duration ago (2h, 2d), or a sequence number, which resets only its shard",
		Parse: cli.AnyText(&to),
	})
	r.Settings.Add(config.Setting{Name: "shard", Usage: "reset only the shard with this `ID` (default: all shards)", Parse: cli.AnyText(&shard)})
	cmd := &cobra.Command{
		Use:   "reset STREAM GROUP --to PLACE",
		Short: "Move a consumer group's checkpoints to another position",
		Long: `Move a consumer group's checkpoints to another position in the stream.

Members can keep running. They learn of the reset with their next heartbeat, and their checkpoints are rejected
until then.`,
		Example: `  runnel group reset orders billing --to horizon
  runnel group reset orders billing --to 2026-11-26T08:00:00Z
  runnel group reset orders billing --to latest --shard shardId-000000000003`,
		Args: streamAndGroup,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if to == "" {
			return cli.Usage("specify the new position with --to")
		}
		from, one, err := remote.ParsePlaceIn(shard, "--to", to, time.Now())
		if err != nil {
			return err
		}
		var shards []string
		if one != "" {
			shards = []string{one}
		}
		return r.Done(c.ResetGroup(ctx, args[0], args[1], from, shards...), "group %s of stream %s reset to %s", args[1], args[0], to)
	})
}

func newGroupDelete(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream)
	var force bool
	r.Settings.AddSwitch("force", "delete the group even if it has members; their next heartbeat creates it again", &force)
	cmd := &cobra.Command{
		Use:     "delete STREAM GROUP",
		Short:   "Delete a consumer group and its checkpoints",
		Example: "  runnel group delete orders billing",
		Args:    streamAndGroup,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		return r.Done(c.DeleteGroup(ctx, args[0], args[1], force), "group %s of stream %s deleted", args[1], args[0])
	})
}
