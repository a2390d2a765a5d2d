package deliverycmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

func newDeliveryRetry(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries)
	var (
		which client.FailedRecords
		since string
	)
	cmd := &cobra.Command{
		Use: "retry NAME", Short: "Redeliver failed records from the error output",
		Long: `Redeliver a delivery stream's dead letters to its current destination, one object at a time: first those in the
cluster, and then those under its bucket's error prefix. An object is deleted once its records are delivered; records
that fail again stay in the error output. If the command is interrupted, run it again to continue.`,
		Example: "  runnel delivery retry clicks --dry-run\n  runnel delivery retry clicks --kind processing-failed --since 24h", Args: deliveryName,
	}
	cmd.Flags().StringVar(&which.Kind, "kind", "", "retry only this error `TYPE`, the last part of the error prefix, e.g. processing-failed")
	cmd.Flags().StringVar(&since, "since", "", "retry only objects whose first record arrived after `TIME`: a timestamp such as 2026-11-26T08:00:00Z, or a duration ago such as 10m")
	cmd.Flags().BoolVar(&which.DryRun, "dry-run", false, "show what would be delivered, without delivering it")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) (err error) {
		if which.Since, err = sinceWhen(since, time.Now()); err != nil {
			return err
		}
		return retryAll(ctx, r, c, args[0], which)
	})
}

func sinceWhen(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if at, ok := remote.ParseTime(text, now); ok {
		return at, nil
	}
	return time.Time{}, cli.Usage("--since: %q is neither a time like 2026-11-26T08:00:00Z nor a duration like 10m", text)
}

// triesOfObject is how often an object is tried while nodes come and go.
const triesOfObject = 5

func retryAll(ctx context.Context, r *remote.Remote, c *client.Client, name string, which client.FailedRecords) error {
	var records, failed uint64
	for tries := 1; ; {
		o, err := c.RetryDelivery(ctx, name, which)
		if err != nil && stream.CodeOf(err).Retryable() && tries < triesOfObject && ctx.Err() == nil {
			tries++
			retry.Sleep(ctx, time.Second)
			continue
		}
		if err != nil {
			return fmt.Errorf("after %s: %w", cli.Plural(records-failed, "record"), err)
		}
		if o.Name == "" {
			break
		}
		tries, which.After = 1, o.Name
		records, failed = records+uint64(o.Records), failed+uint64(o.Failed)
		if o.Failed > 0 {
			r.Say("%s: %s, of which %d failed again: %s", o.Name, cli.Plural(uint64(o.Records), "record"), o.Failed, o.Reason)
		} else {
			r.Say("%s: %s", o.Name, cli.Plural(uint64(o.Records), "record"))
		}
	}
	switch {
	case which.DryRun:
		r.Say("%s would be delivered", cli.Plural(records, "record"))
	case failed > 0:
		return fmt.Errorf("%s delivered, %d failed again and remain in the error output", cli.Plural(records-failed, "record"), failed)
	default:
		r.Say("%s delivered", cli.Plural(records, "record"))
	}
	return nil
}
