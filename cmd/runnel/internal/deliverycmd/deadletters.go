package deliverycmd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
)

func newDeadLetters(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "dead-letters", Short: "List, export and discard the records that could not be delivered",
		Long: `List, export and discard the records that a delivery stream could not deliver. They are in the bucket of its
S3Configuration. If it has none, or the cluster has no bucket storage, the cluster keeps them, up to the nodes'
--dead-letter-size. "runnel delivery retry" delivers them again from either place.`,
		Example: "  runnel delivery dead-letters list clicks\n  runnel delivery dead-letters export clicks failed.jsonl --discard",
	}
	cmd.AddCommand(newDeadLettersList(std), newDeadLettersExport(std), newDeadLettersDiscard(std))
	return cmd
}

// deadLetterView is a dead letter as --output json shows it.
type deadLetterView struct {
	Bucket     string `json:"bucket,omitempty"` // none: it is in the cluster
	Object     string `json:"object"`
	Line       int    `json:"line"`
	Unreadable bool   `json:"unreadable,omitempty"`
	Record     string `json:"record,omitempty"`
	Arrived    string `json:"arrived,omitempty"`
	Code       string `json:"code"`
	Message    string `json:"message"`
	Data       []byte `json:"data"` // the first 16 KiB
	Size       int    `json:"size"`
}

func newDeadLettersList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries, "table", "json")
	var limit int
	r.Settings.Add(config.Setting{Name: "limit", Usage: "maximum `NUMBER` of records to list", Default: "100", Parse: config.Int(&limit, 1, 10_000)})
	cmd := &cobra.Command{
		Use: "list NAME", Short: "List the dead letters of a delivery stream, with their reasons",
		Long: `List the dead letters of a delivery stream: first those in the cluster, from the oldest, and then those in its
bucket. The table shows the first 100 bytes of each record, and --output json the first 16 KiB.`,
		Example: "  runnel delivery dead-letters list clicks --limit 10", Args: deliveryName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		var views []deadLetterView
		var failure error
		more := false
		for l, err := range c.DeadLetters(ctx, args[0]) {
			if failure, more = err, err == nil && len(views) == limit; failure != nil || more {
				break
			}
			views = append(views, deadLetterView{
				Bucket: l.Bucket, Object: l.Object, Line: l.Line, Unreadable: l.Unreadable, Record: l.Record, Arrived: cli.Moment(l.Arrived),
				Code: l.Code, Message: l.Message, Data: l.Data, Size: l.Size,
			})
		}
		if failure != nil && len(views) == 0 {
			return failure
		}
		// The letters in the cluster are shown even if the bucket fails.
		err := remote.List(r, views, args[0]+" has no dead letters.", []string{"ARRIVED", "KEPT IN", "CODE", "MESSAGE", "DATA"}, deadLetterRow)
		if more {
			fmt.Fprintf(r.Err, "there are more than %s; raise --limit to see them\n", cli.Plural(limit, "dead letter"))
		}
		return errors.Join(err, failure)
	})
}

func deadLetterRow(t *cli.Table, v deadLetterView) {
	const dataBytes, messageRunes = 100, 200
	place := "cluster"
	if v.Bucket != "" {
		place = "s3://" + v.Bucket
	}
	if v.Unreadable {
		t.Row("-", place, "unreadable", strconv.Quote(v.Message), "-")
		return
	}
	t.Row(v.Arrived, place, cli.Dash(v.Code), fmt.Sprintf("%.*q", messageRunes, v.Message), strconv.Quote(string(v.Data[:min(len(v.Data), dataBytes)])))
}

// addSelection adds the flags that select error objects, and returns a function that lists those in the cluster.
func addSelection(cmd *cobra.Command) func(ctx context.Context, c *client.Client, name string) ([]client.ErrorObject, error) {
	kind := cmd.Flags().String("kind", "", "only this error `TYPE`, e.g. processing-failed")
	since := cmd.Flags().String("since", "", "only objects whose first record arrived after `TIME`: a timestamp such as 2026-11-26T08:00:00Z, or a duration ago such as 10m")
	return func(ctx context.Context, c *client.Client, name string) ([]client.ErrorObject, error) {
		from, err := sinceWhen(*since, time.Now())
		if err != nil {
			return nil, err
		}
		return c.ErrorObjects(ctx, name, client.FailedRecords{Kind: *kind, Since: from})
	}
}

const noneInCluster = "%s has no such dead letters in the cluster; use an S3 client for those in a bucket"

func newDeadLettersDiscard(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries)
	cmd := &cobra.Command{
		Use: "discard NAME", Short: "Delete dead letters from the cluster without delivering them",
		Long: `Delete dead letters from the cluster without delivering them. This cannot be undone; to keep a copy, use
"runnel delivery dead-letters export --discard" instead. Dead letters in a bucket are not deleted.`,
		Example: "  runnel delivery dead-letters discard clicks --kind processing-failed", Args: deliveryName,
	}
	selected := addSelection(cmd)
	yes := cmd.Flags().Bool("yes", false, "skip the confirmation prompt")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		objects, err := selected(ctx, c, args[0])
		if err != nil || len(objects) == 0 {
			return r.Done(err, noneInCluster, args[0])
		}
		if !*yes {
			warning := fmt.Sprintf("This deletes %s for good.", cli.Plural(recordsIn(objects), "undelivered record"))
			if err := cli.Confirm(ctx, r.In, r.Err, warning, remote.PlainName(args[0])); err != nil {
				return err
			}
		}
		return discard(ctx, r, c, args[0], objects)
	})
}

func recordsIn(objects []client.ErrorObject) (records uint64) {
	for _, o := range objects {
		records += o.Records
	}
	return records
}

func discard(ctx context.Context, r *remote.Remote, c *client.Client, name string, objects []client.ErrorObject) error {
	records, err := c.DiscardErrorObjects(ctx, name, remote.Views(objects, func(o client.ErrorObject) string { return o.Name })...)
	if err != nil {
		return fmt.Errorf("after discarding %s: %w", cli.Plural(records, "record"), err)
	}
	r.Say("%s discarded", cli.Plural(records, "record"))
	return nil
}
