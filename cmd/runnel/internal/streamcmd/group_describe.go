package streamcmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
)

func newGroupDescribe(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream, "table", "json")
	cmd := &cobra.Command{
		Use:     "describe STREAM GROUP",
		Short:   "Show a consumer group's members, shard assignments and lag",
		Example: "  runnel group describe orders billing\n  runnel group describe orders billing --output json | jq '[.shards[].lagRecords] | add'",
		Args:    streamAndGroup,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		info, err := c.DescribeGroup(ctx, args[0], args[1])
		if err != nil {
			return err
		}
		view := viewOfGroupInfo(info)
		if r.JSON() {
			return cli.PrintJSON(r.Out, view)
		}
		return describeGroup(r, view, info)
	})
}

func viewOfGroupInfo(info client.ConsumerGroupInfo) GroupView {
	v := viewOfGroup(info.ConsumerGroup)
	for _, m := range info.MemberList {
		v.MemberList = append(v.MemberList, groupMemberView{
			ID: m.ID, Label: m.Label, Shards: m.Shards, Joined: cli.Moment(m.Joined), LastHeartbeat: cli.Moment(m.LastHeartbeat),
		})
	}
	for _, s := range info.Shards {
		v.Shards = append(v.Shards, groupShardView{
			ID: s.ID, State: groupShardState(s), Owner: s.Owner, Epoch: s.Epoch, Next: uint64(s.Next),
			Checkpointed: cli.Moment(s.Checkpointed), LagRecords: s.LagRecords, LagMs: s.Lag.Milliseconds(),
		})
	}
	return v
}

func groupShardState(s client.ConsumerGroupShard) string {
	switch {
	case s.Finished:
		return "finished"
	case s.Owner != "":
		return "reading"
	case s.Waiting:
		return "waiting" // for its parents
	}
	return "idle"
}

func describeGroup(r *remote.Remote, v GroupView, info client.ConsumerGroupInfo) error {
	t := cli.NewTable(r.Out)
	t.Row("name", v.Name)
	t.Row("created", v.Created)
	t.Row("members", v.Members)
	if v.Filter != "" {
		t.Row("filter", v.Filter)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if len(v.MemberList) > 0 {
		fmt.Fprintln(r.Out)
		t = cli.NewTable(r.Out, "MEMBER", "LABEL", "SHARDS", "JOINED", "LAST HEARTBEAT")
		for _, m := range v.MemberList {
			t.Row(m.ID, m.Label, m.Shards, m.Joined, m.LastHeartbeat)
		}
		if err := t.Flush(); err != nil {
			return err
		}
	}
	fmt.Fprintln(r.Out)
	t = cli.NewTable(r.Out, "SHARD", "STATE", "BEHIND", "FOR", "CHECKPOINT", "MEMBER")
	for i, s := range v.Shards {
		t.Row(s.ID, s.State, cli.Plural(s.LagRecords, "record"), cli.Took(info.Shards[i].Lag), s.Checkpointed, cmp.Or(s.Owner, "-"))
	}
	return t.Flush()
}
