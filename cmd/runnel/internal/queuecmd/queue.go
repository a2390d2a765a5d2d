// Package queuecmd holds the "runnel queue" commands.
package queuecmd

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/stream"
)

// queues gives no advice at a limit, because --quotas does not lift most limits of queues.
var queues = remote.Resource{
	Regional: true, NoHint: remote.FixedLimits,
	ListHint: `Run "runnel queue list" to list the queues, and select a region with --region.`,
}

// New returns "runnel queue".
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "queue", Short: "Manage queues and process their records", GroupID: "use",
		Long: `A queue gives each record of an on-demand stream to one receiver at a time, and delivers it again until it is
acknowledged or becomes a dead letter. To add records, put them into the stream.`,
		Example: `  runnel stream create orders --mode on-demand
  runnel queue create billing --stream orders
  echo '{"id":1}' | runnel put orders --key-field id
  runnel queue receive billing --ack`,
	}
	cmd.AddCommand(newQueueCreate(std), newQueueList(std), newQueueDescribe(std), newQueueUpdate(std), newQueueDelete(std),
		newQueueReceive(std), newQueueAck(std), newQueueRestore(std), newQueueWork(std))
	for _, sub := range cmd.Commands() {
		sub.Args = cli.UTF8(sub.Args)
	}
	return cmd
}

var queueName = cli.OneArg("specify one queue")

// ifGiven returns value if the flag was given, and otherwise nil.
func ifGiven[T any](cmd *cobra.Command, flag string, value *T) *T {
	if cmd.Flags().Changed(flag) {
		return value
	}
	return nil
}

// addQueueSettings adds the flags of a queue's settings, and returns a function that reads them.
func addQueueSettings(cmd *cobra.Command) func() queue.Settings {
	visibility := cmd.Flags().Duration("visibility-timeout", 0, "`DURATION` for which a received record is hidden, up to 12h (a new queue has 30s)")
	receives := cmd.Flags().Int("max-receives", 0, "`NUMBER` of unacknowledged receives that make a record a dead letter, up to 1000; 0 for never (a new queue has 6)")
	return func() queue.Settings {
		return queue.Settings{Visibility: ifGiven(cmd, "visibility-timeout", visibility), MaxReceives: ifGiven(cmd, "max-receives", receives)}
	}
}

func newQueueCreate(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Resource{NoHint: remote.FixedLimits}) // a new queue is in the region of its stream
	cmd := &cobra.Command{
		Use: "create NAME --stream STREAM", Short: "Create a queue", Args: queueName,
		Example: "  runnel queue create billing --stream orders\n  runnel queue create audit --stream orders --from horizon --visibility-timeout 5m --max-receives 3",
	}
	source := cmd.Flags().String("stream", "", "`NAME` of the on-demand stream whose records the queue delivers")
	place := cmd.Flags().String("from", "latest", "`PLACE` to start from: latest, horizon, a date or time (ISO 8601), or a duration ago (10m, 2d)")
	tags := cmd.Flags().StringArray("tag", nil, "add a tag, as `KEY=VALUE`; may be repeated")
	ifNotExists := cmd.Flags().Bool("if-not-exists", false, "succeed if the queue already exists, even with different settings")
	settings := addQueueSettings(cmd)
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if *source == "" {
			return cli.Usage("specify the queue's stream with --stream")
		}
		if err := cli.CheckUTF8(append(*tags, *source)...); err != nil {
			return err
		}
		from, _, err := remote.ParsePlace("--from", *place, time.Now())
		if err != nil {
			return err
		}
		spec := queue.Spec{From: &from, Settings: settings(), Tags: map[string]string{}}
		for _, tag := range *tags {
			key, value, _ := strings.Cut(tag, "=")
			spec.Tags[key] = value
		}
		if spec.Stream, err = r.FullName(ctx, c, *source); err != nil {
			return err
		}
		_, err = queue.Create(ctx, c, args[0], spec)
		if *ifNotExists && stream.CodeOf(err) == stream.CodeInUse && strings.Contains(err.Error(), "already exists") { // the stream can be in use too
			r.Say("queue %s already exists", args[0])
			return nil
		}
		return r.Done(err, "queue %s created", args[0])
	})
}

// queueView is a queue as --output json shows it.
type queueView struct {
	Name              string       `json:"name"`
	ARN               string       `json:"arn"`
	StreamARN         string       `json:"streamArn"`
	Status            string       `json:"status"`
	Created           string       `json:"created"`
	Start             string       `json:"start"`
	VisibilitySeconds int          `json:"visibilityTimeoutSeconds"`
	MaxReceives       int          `json:"maxReceives"`
	Stats             *queue.Stats `json:"stats,omitempty"`
	info              queue.Info
}

func viewOfQueue(q queue.Info) queueView {
	return queueView{q.Name, q.ARN, q.StreamARN, string(q.Status), cli.Moment(q.Created), cli.Moment(q.Start), int(q.Visibility.Seconds()), q.MaxReceives, nil, q}
}

func maxReceivesText(q queue.Info) string {
	if q.MaxReceives == 0 {
		return "unlimited"
	}
	return cli.Number(q.MaxReceives)
}

func newQueueList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, queues, "table", "json")
	cmd := &cobra.Command{
		Use: "list [STREAM]", Short: "List the queues of a region or a stream", Args: cobra.MaximumNArgs(1),
		Example: "  runnel queue list\n  runnel queue list orders --output json",
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		filter := queue.Filter{Region: r.Region}
		if len(args) > 0 {
			filter = queue.Filter{Stream: args[0]}
		}
		all, err := queue.List(ctx, c, filter)
		if err != nil {
			return err
		}
		none := `There are no queues. Create one with "runnel queue create NAME --stream STREAM", or select another --region.`
		return remote.List(r, remote.Views(all, viewOfQueue), none, []string{"NAME", "STREAM", "STATUS", "VISIBILITY", "MAX RECEIVES", "CREATED"}, func(t *cli.Table, v queueView) {
			t.Row(v.Name, remote.PlainName(v.StreamARN), v.Status, config.Short(v.info.Visibility), maxReceivesText(v.info), v.Created)
		})
	})
}

func newQueueDescribe(std cli.Stdio) *cobra.Command {
	r := remote.New(std, queues, "table", "json")
	cmd := &cobra.Command{
		Use: "describe QUEUE", Short: "Show a queue's settings, backlog and dead letters", Args: queueName,
		Example: "  runnel queue describe billing\n  runnel queue describe billing --output json | jq .stats.backlog",
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		q := queue.New(c, args[0])
		info, err := q.Describe(ctx)
		if err != nil {
			return err
		}
		v := viewOfQueue(info)
		if info.Status == client.StatusActive || info.Status == client.StatusUpdating {
			stats, err := q.Stats(ctx)
			if err != nil {
				return err
			}
			v.Stats = &stats
		}
		if r.JSON() {
			return cli.PrintJSON(std.Out, v)
		}
		t := cli.NewTable(std.Out)
		t.Row("Name", v.Name)
		t.Row("ARN", v.ARN)
		t.Row("Status", v.Status)
		t.Row("Stream", remote.PlainName(v.StreamARN)+", from "+v.Start)
		t.Row("Visibility timeout", config.Short(info.Visibility))
		t.Row("Max receives", maxReceivesText(info))
		if s := v.Stats; s != nil {
			t.Row("Backlog", cli.Number(s.Backlog))
			t.Row("Oldest new record", cli.Took(time.Duration(s.OldestAgeMs)*time.Millisecond))
			t.Row("In flight", cli.Number(s.InFlight))
			t.Row("Dead letters", cli.Number(s.DeadLetters))
			t.Row("Total", cli.Number(s.Acknowledged)+" acknowledged, "+cli.Number(s.Redelivered)+" redelivered, "+cli.Number(s.Expired)+" expired after a receive")
			t.Optional("Problem", s.Problem)
		}
		return t.Flush()
	})
}

func newQueueUpdate(std cli.Stdio) *cobra.Command {
	r := remote.New(std, queues)
	cmd := &cobra.Command{
		Use: "update QUEUE", Short: "Change a queue's visibility timeout or maximum receive count", Args: queueName,
		Example: "  runnel queue update billing --visibility-timeout 2m",
	}
	settings := addQueueSettings(cmd)
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if settings() == (queue.Settings{}) {
			return cli.Usage("specify --visibility-timeout or --max-receives")
		}
		_, err := queue.New(c, args[0]).Update(ctx, settings())
		return r.Done(err, "queue %s updated", args[0])
	})
}

func newQueueDelete(std cli.Stdio) *cobra.Command {
	r := remote.New(std, queues)
	cmd := &cobra.Command{
		Use: "delete QUEUE", Short: "Delete a queue; its stream keeps the records", Args: queueName, Example: "  runnel queue delete billing",
	}
	ifExists := cmd.Flags().Bool("if-exists", false, "succeed if the queue does not exist")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		err := queue.New(c, args[0]).Delete(ctx)
		if *ifExists && stream.CodeOf(err) == stream.CodeNotFound {
			r.Say("queue %s does not exist", args[0])
			return nil
		}
		return r.Done(err, "queue %s deleted", args[0])
	})
}
