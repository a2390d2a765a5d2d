package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/feed"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/stream"
)

const deliveryPutExample = "runnel delivery put NAME"

func newDeliveryPut(std stdio) *cobra.Command {
	r := newRemote(std)
	r.retries = progress.NewRetryNotice(std.err, "runnel delivery put")
	var in feed.Input
	in.Add(r.settings)
	cmd := &cobra.Command{
		Use: "put NAME [FILE|-]", Short: "Put lines, CSV rows or JSON documents into a delivery stream",
		Long: `Put the records of a file, or of standard input, into a delivery stream. Each record ends with a line feed, so that delivered
objects have one record per line. A record whose response is lost is sent again, and may then be delivered twice.

` + recordInputHelp,
		Example: "  runnel delivery put clicks clicks.jsonl\n  tail -F app.log | runnel delivery put logs",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 && len(args) != 2 {
				return withPipeHint(errors.New("specify one delivery stream and at most one file"), deliveryPutExample)
			}
			return checkDelivery(args[0])
		},
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		file := fileArgument(args)
		format, err := in.FormatOf(file, "", std.err)
		if err != nil {
			return err
		}
		input, _, err := r.openRecords(file, deliveryPutExample)
		if err != nil {
			return err
		}
		defer input.Close()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		put, err := r.putBatches(ctx, c, args[0], feed.Batches(ctx, input, format, maxDeliveryRecord-len("\n"), int64(in.Skip)))
		if err == nil || put > 0 {
			r.say("%s stored", plural(put, "line"))
		}
		if err == nil || put == 0 && fromNode(err) {
			return err
		}
		code, hint := exitUsage, "" // the input is at fault
		if ctx.Err() != nil || fromNode(err) {
			err = cmp.Or(context.Cause(ctx), err)
			code, hint = classify(cmd, err)
		}
		return &failure{Code: code, Err: err, Hint: strings.TrimSpace(hint + resumeHint(int64(in.Skip)+put) + in.FormatHint(err))}
	})
}

// maxDeliveryRecord is the size limit of a record in a delivery stream, with its line feed.
const maxDeliveryRecord = stream.DefaultMaxRecordBytes

// putBatches stores all records up to the first one that cannot be read, and returns their number.
func (r *remote) putBatches(ctx context.Context, c *client.Client, name string, batches <-chan feed.Batch) (put int64, err error) {
	for err == nil {
		var b feed.Batch
		select {
		case b = <-batches:
		case <-ctx.Done():
			return put, context.Cause(ctx)
		}
		var records [][]byte
		err = b.Err
		for _, record := range b.Records {
			if record.Err != nil {
				err = record.Err
				break
			}
			if !record.Unended {
				record.Text = append(record.Text, '\n')
			}
			records = append(records, record.Text)
		}
		if len(records) > 0 {
			if err := r.putAll(ctx, c, name, records); err != nil {
				return put, err
			}
		}
		put += int64(len(records))
	}
	if errors.Is(err, io.EOF) {
		return put, nil
	}
	return put, err
}

// putAll puts records until all of them are stored.
func (r *remote) putAll(ctx context.Context, c *client.Client, name string, records [][]byte) error {
	for {
		began := time.Now()
		results, err := c.PutDelivery(ctx, name, records)
		if err != nil && !stream.CodeOf(err).Retryable() {
			return err
		}
		var left [][]byte
		for i, result := range results {
			if result.Err != nil && !stream.CodeOf(result.Err).Retryable() {
				return result.Err
			}
			if result.Err != nil {
				r.retries.Observe(began, result.Err) // the hook sees only errors of the whole call
				left = append(left, records[i])
			}
		}
		if err == nil && len(left) == 0 {
			return nil
		}
		if err == nil {
			records = left
		}
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
