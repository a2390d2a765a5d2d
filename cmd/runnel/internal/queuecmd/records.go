package queuecmd

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/queueexec"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/stream"
)

// queueRecords is either a queue or its dead letters.
type queueRecords interface {
	Receive(context.Context, queue.ReceiveOptions) ([]queue.Record, error)
	Ack(context.Context, ...string) error
}

func openQueue(c *client.Client, name string, dead bool) queueRecords {
	if dead {
		return queue.New(c, name).DeadLetters()
	}
	return queue.New(c, name)
}

func newQueueReceive(std cli.Stdio) *cobra.Command {
	r := remote.New(std, queues, "json", "raw")
	cmd := &cobra.Command{
		Use: "receive QUEUE", Short: "Receive and print records or dead letters", Args: queueName,
		Long: `Receive one batch and print it like "runnel tail". JSON lines also have "receiptHandle" and "receiveCount". Records
that are not acknowledged return after the visibility timeout, and each receive counts toward the queue's maximum.`,
		Example: `  runnel queue receive billing --limit 1
  runnel queue receive billing --dead-letters --visibility-timeout 0   # look without hiding them
  runnel queue receive billing --dead-letters --ack --all > dead.jsonl # export and discard them`,
	}
	var o queue.ReceiveOptions
	cmd.Flags().IntVar(&o.Limit, "limit", 10, "maximum `NUMBER` of records in a batch, up to 1000")
	cmd.Flags().DurationVar(&o.Wait, "wait", 2*time.Second, "maximum `DURATION` to wait for a record, up to 20s")
	visibility := cmd.Flags().Duration("visibility-timeout", 0, "`DURATION` for which the records are hidden (default: the queue's)")
	dead := cmd.Flags().Bool("dead-letters", false, "receive dead letters")
	ack := cmd.Flags().Bool("ack", false, "acknowledge the records after printing them")
	all := cmd.Flags().Bool("all", false, "receive batches until none arrives within --wait; requires --ack")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if *all && !*ack {
			return cli.Usage("--all requires --ack, because unacknowledged records return")
		}
		if o.Limit < 1 {
			return cli.Usage("--limit must be at least 1; to receive every record, use --all")
		}
		o.Visibility = ifGiven(cmd, "visibility-timeout", visibility)
		for q := openQueue(c, args[0], *dead); ; {
			records, err := q.Receive(ctx, o)
			if err == nil {
				err = printQueueRecords(r, records)
			}
			if err == nil && *ack { // an interrupt must not bring back what was printed
				err = q.Ack(context.WithoutCancel(ctx), queue.Handles(records)...)
			}
			if err != nil || !*all || len(records) == 0 {
				return err
			}
		}
	})
}

func printQueueRecords(r *remote.Remote, records []queue.Record) error {
	type view struct {
		remote.RecordView
		ReceiveCount  int    `json:"receiveCount"`
		ReceiptHandle string `json:"receiptHandle"`
	}
	w := bufio.NewWriter(r.Out)
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	for _, one := range records {
		if !r.JSON() {
			fmt.Fprintf(w, "%s\n", one.Data)
		} else if err := enc.Encode(view{remote.ViewOfRecord(stream.ShardName(one.Sequence.Shard), one.StoredRecord), one.Receives, one.Handle}); err != nil {
			return err
		}
	}
	return w.Flush()
}

// settled reports the result of a call on receipt handles, and names each that failed.
func settled(r *remote.Remote, verb string, handles []string, err error) error {
	if partial, ok := errors.AsType[*queue.BatchError](err); ok {
		for _, f := range partial.Failures {
			fmt.Fprintf(r.Err, "%s: %v\n", handles[f.Index], f.Err)
		}
		return fmt.Errorf("%s only %d of %s", verb, len(handles)-len(partial.Failures), cli.Plural(len(handles), "record"))
	}
	return r.Done(err, "%s %s", verb, cli.Plural(len(handles), "record"))
}

func newQueueAck(std cli.Stdio) *cobra.Command {
	r := remote.New(std, queues)
	cmd := &cobra.Command{
		Use: "ack QUEUE HANDLE...", Short: "Acknowledge received records, or discard dead letters", Args: cobra.MinimumNArgs(2),
		Example: "  runnel queue receive billing > batch.jsonl\n  runnel queue ack billing $(jq -r .receiptHandle batch.jsonl)",
	}
	dead := cmd.Flags().Bool("dead-letters", false, "the receipt handles belong to dead letters")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		return settled(r, "acknowledged", args[1:], openQueue(c, args[0], *dead).Ack(ctx, args[1:]...))
	})
}

func newQueueRestore(std cli.Stdio) *cobra.Command {
	r := remote.New(std, queues)
	cmd := &cobra.Command{
		Use: "restore QUEUE [HANDLE...]", Short: "Return dead letters to the queue", Args: cobra.MinimumNArgs(1),
		Example: "  runnel queue restore billing --all",
	}
	all := cmd.Flags().Bool("all", false, "restore all visible dead letters, instead of those with the given receipt handles")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		q, handles := queue.New(c, args[0]), args[1:]
		if *all == (len(handles) > 0) {
			return cli.Usage("specify either receipt handles or --all")
		}
		if !*all {
			return settled(r, "restored", handles, q.DeadLetters().Restore(ctx, handles...))
		}
		stats, err := q.Stats(ctx)
		if err != nil {
			return err
		}
		// The count at the start ends the loop even if restored records keep failing.
		total, restored := int(stats.DeadLetters), 0
		defer func() { r.Say("restored %s of %s", cli.Number(restored), cli.Plural(total, "dead letter")) }()
		for restored < total {
			records, err := q.DeadLetters().Receive(ctx, queue.ReceiveOptions{Limit: min(total-restored, queue.MaxBatch), Wait: queue.MaxWait})
			if err == nil && len(records) == 0 {
				err = errors.New("no more dead letters are visible; those that were received stay hidden for their visibility timeout")
			}
			if err == nil {
				err = q.DeadLetters().Restore(ctx, queue.Handles(records)...)
			}
			if err != nil {
				return err
			}
			restored += len(records)
		}
		return nil
	})
}

func newQueueWork(std cli.Stdio) *cobra.Command {
	r := remote.New(std, queues)
	cmd := &cobra.Command{
		Use: "work QUEUE -- COMMAND [ARG...]", Short: "Run a command for each record", Args: cobra.MinimumNArgs(2),
		Long: `Run a command for each record, with the record's data on standard input and with RECORD_PARTITION_KEY,
RECORD_SEQUENCE and RECORD_RECEIVE_COUNT in its environment. The record stays hidden while the command runs. Exit code 0
acknowledges it; otherwise it returns after a backoff, or becomes a dead letter.

On SIGINT or SIGTERM, the worker takes no more records, waits for the running commands, and exits with code 0.`,
		Example: "  runnel queue work billing --concurrency 4 -- ./bill.sh",
	}
	concurrency := cmd.Flags().Int("concurrency", 1, "`NUMBER` of commands that run at once")
	timeout := cmd.Flags().Duration("timeout", 15*time.Minute, "kill a command after this `DURATION`; 0 means no limit")
	grace := cmd.Flags().Duration("grace", 10*time.Second, "kill running commands this `DURATION` after SIGINT or SIGTERM")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		command, err := queueexec.New(args[1:], std.Out, std.Err)
		if err != nil {
			return cli.Usage("%w", err)
		}
		err = queue.New(c, args[0]).Work(ctx, command.Handle,
			queue.WithConcurrency(*concurrency), queue.WithTimeout(*timeout), queue.WithGrace(*grace), queue.WithErrors(command.Report))
		if err != nil && ctx.Err() != nil {
			return &cli.Failure{Code: cli.ExitFailed, Err: err} // otherwise only the signal is reported
		}
		return err
	})
}
