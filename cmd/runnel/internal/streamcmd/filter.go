package streamcmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/stream"
)

// Filter returns "runnel filter".
func Filter(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "filter",
		Short:   "List, set and remove the filters of registered consumers and consumer groups",
		GroupID: "use",
		Long: `List, set and remove the filters of registered consumers and consumer groups.

With a filter, the server sends only the records that match a pattern, on the partition key and on JSON data. The
patterns are those of Lambda triggers. Try one with "runnel tail --filter".`,
		Example: `  runnel filter set orders '{"data": {"status": ["failed"]}}' --consumer alerts
  runnel filter list orders
  runnel filter remove orders --consumer alerts`,
	}
	cmd.AddCommand(newFilterList(std), newFilterSet(std), newFilterRemove(std))
	return cmd
}

// filterOwner is the reader whose filter a command changes.
type filterOwner struct {
	*remote.Remote
	consumer, group string
}

func newFilterOwner(std cli.Stdio) *filterOwner {
	o := &filterOwner{Remote: remote.New(std, remote.Stream)}
	o.Settings.Add(config.Setting{Name: "consumer", Usage: "`NAME` of the registered consumer whose filter is changed", Parse: cli.AnyText(&o.consumer)})
	o.Settings.Add(config.Setting{Name: "group", Usage: "`NAME` of the consumer group whose filter is changed; it must have no members", Parse: cli.AnyText(&o.group)})
	return o
}

func (o *filterOwner) set(ctx context.Context, c *client.Client, name, pattern string) error {
	result := "has no filter"
	if pattern != "" {
		result = "has the filter " + pattern
	}
	switch {
	case (o.consumer == "") == (o.group == ""):
		return cli.Usage("specify either --consumer or --group")
	case o.group != "":
		return o.Done(c.SetGroupFilter(ctx, name, o.group, pattern), "group %s of stream %s %s", o.group, name, result)
	}
	return o.Done(c.SetConsumerFilter(ctx, name, o.consumer, pattern), "consumer %s of stream %s %s", o.consumer, name, result)
}

func newFilterSet(std cli.Stdio) *cobra.Command {
	o := newFilterOwner(std)
	cmd := &cobra.Command{
		Use:   "set STREAM PATTERN {--consumer NAME | --group NAME}",
		Short: "Give a registered consumer or a consumer group a filter",
		Long: `Give a registered consumer or a consumer group a filter, in place of any that it has.

A registered consumer's filter applies to all its subscriptions within about a second, including those of the KCL and
the AWS SDKs. A group keeps its checkpoints, and then admits only members that have the same filter.`,
		Example: `  runnel filter set orders '{"data": {"status": ["failed"]}}' --consumer alerts
  runnel filter set orders '{"partitionKey": [{"prefix": "eu-"}]}' --group billing`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return cli.Usage("specify a stream and a pattern; put the pattern in single quotes")
			}
			return stream.CheckFullName(args[0])
		},
	}
	return o.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		pattern, err := filter.Parse(args[1])
		if err != nil {
			return cli.Usage("%v", err)
		}
		return o.set(ctx, c, args[0], pattern.String())
	})
}

func newFilterRemove(std cli.Stdio) *cobra.Command {
	o := newFilterOwner(std)
	cmd := &cobra.Command{
		Use:     "remove STREAM {--consumer NAME | --group NAME}",
		Short:   "Remove the filter of a registered consumer or a consumer group",
		Example: "  runnel filter remove orders --consumer alerts",
		Args:    remote.StreamName,
	}
	return o.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error { return o.set(ctx, c, args[0], "") })
}

// filterView is a row of "runnel filter list".
type filterView struct {
	Kind    string            `json:"kind"` // consumer, group or others
	Name    string            `json:"name,omitempty"`
	Pattern string            `json:"pattern,omitempty"`
	Counts  *filterCountsView `json:"counts,omitempty"`
}

type filterCountsView struct {
	Matched    uint64 `json:"matched"`
	Unmatched  uint64 `json:"unmatched"`
	NotJSON    uint64 `json:"notJson"`
	Unexamined uint64 `json:"unexamined"`
}

func newFilterList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream, "table", "json")
	cmd := &cobra.Command{
		Use:   "list STREAM",
		Short: "List a stream's filters, and count the records that they have passed and skipped",
		Long: `List the registered consumers and consumer groups of a stream that have a filter.

The counts are of stored records, since each node started. The row "others" covers all subscriptions without a
registered consumer, including those of groups. UNEXAMINED records were sent because matching them would cost too much.`,
		Example: "  runnel filter list orders",
		Args:    remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		filters, err := c.ListFilters(ctx, args[0])
		if err != nil {
			return err
		}
		groups, err := allGroups(ctx, c, args[0])
		if err != nil {
			return err
		}
		if filters.Partial {
			fmt.Fprintln(r.Err, "warning: a node did not respond, so its counts are missing")
		}
		header := []string{"KIND", "NAME", "MATCHED", "UNMATCHED", "NOT JSON", "UNEXAMINED", "PATTERN"}
		return remote.List(r, filterViews(filters, groups), "Stream "+args[0]+" has no filters.", header, func(t *cli.Table, v filterView) {
			if n := v.Counts; n != nil {
				t.Row(v.Kind, cmp.Or(v.Name, "-"), n.Matched, n.Unmatched, n.NotJSON, n.Unexamined, cmp.Or(v.Pattern, "-"))
			} else {
				t.Row(v.Kind, v.Name, "-", "-", "-", "-", v.Pattern)
			}
		})
	})
}

func filterViews(filters client.Filters, groups []GroupView) []filterView {
	views := []filterView{}
	for _, c := range filters.Consumers {
		if c.Pattern != "" || c.Counts != (client.FilterCounts{}) {
			views = append(views, filterView{"consumer", c.Consumer, c.Pattern, new(filterCountsView(c.Counts))})
		}
	}
	for _, g := range groups {
		if g.Filter != "" {
			views = append(views, filterView{Kind: "group", Name: g.Name, Pattern: g.Filter})
		}
	}
	if filters.Others != (client.FilterCounts{}) {
		views = append(views, filterView{Kind: "others", Counts: new(filterCountsView(filters.Others))})
	}
	return views
}
