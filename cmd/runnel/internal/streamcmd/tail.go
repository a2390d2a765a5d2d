package streamcmd

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/stream"
)

type tail struct {
	*remote.Remote
	from     string
	shard    string
	noFollow bool
	limit    int
	consumer string
	maxStale time.Duration
	filter   *filter.Pattern // may be nil
	unpack   bool
	notJSON  notJSONCount
}

// Tail returns "runnel tail".
func Tail(std cli.Stdio) *cobra.Command {
	t := &tail{Remote: remote.New(std, remote.Stream, "raw", "json")}
	s := t.Settings
	s.Add(config.Setting{
		Name: "from", Usage: "`PLACE` to start from: horizon, latest, a date or time (ISO 8601, UTC unless it has a zone), a duration ago (10m, 2d), or a sequence number, which also selects its shard (default: latest, or horizon with --no-follow)",
		Parse: cli.AnyText(&t.from),
	})
	s.Add(config.Setting{Name: "shard", Usage: "read only the shard with this `ID` and its descendants", Parse: shardID(&t.shard)})
	s.AddSwitch("no-follow", "exit after printing the records stored so far", &t.noFollow)
	s.Add(config.Setting{Name: "limit", Usage: "exit after this many `RECORDS`; 0 means no limit", Default: "0", Parse: config.Int(&t.limit, 0, 1<<31-1)})
	s.Add(config.Setting{Name: "consumer", Usage: "read with enhanced fan-out as the registered consumer `NAME`, at 2 MiB/s per shard; takes over a subscription that is at least 5s old", Parse: cli.AnyText(&t.consumer)})
	s.Add(config.Setting{
		Name: "max-stale", Usage: "allow reads from followers that are at most `DURATION` behind, e.g. 5s; 0 reads from leaders only",
		Default: "0s", Parse: config.Duration(&t.maxStale, 0, time.Hour),
	})
	s.Add(config.Setting{
		Name: "filter", Usage: "receive only the records that match `PATTERN`, in the syntax of Lambda's event filters, on partitionKey and data",
		Parse: func(text string) (err error) {
			if text != "" {
				t.filter, err = filter.Parse(text)
			}
			return err
		},
	})
	s.AddSwitch("unpack", "print the records inside KPL aggregates, and decompress those that Runnel's producer has compressed", &t.unpack)
	cmd := &cobra.Command{
		Use:     "tail STREAM",
		Short:   "Print the records of a stream as they arrive",
		GroupID: "use",
		Long: `Print the records of a stream. Shards are interleaved, and each shard's records are in order. After a reshard, a
child shard is read once its parents are finished.

--output raw prints each record's data and a line feed. --output json prints one object per line, with the data as
text in "data", or as base64 in "dataBase64" if it is not UTF-8.

With --filter, the server skips the other records, and those that are not JSON are counted on standard error. It sends
an aggregate whole if one of its records matches; --unpack then prints only the matching ones. In JSON output, a record
from an aggregate has its index in "subSequence".`,
		Example: `  runnel tail orders
  runnel tail orders --from horizon --no-follow > orders.txt
  runnel tail orders --from 2026-11-26T08:00:00Z --output json | jq .partitionKey
  runnel tail orders --filter '{"data": {"status": ["failed"]}}' --unpack
  runnel tail orders --from 10m --shard shardId-000000000003`,
		Args: remote.StreamName,
	}
	return t.Bind(cmd, t.run)
}

func shardID(p *string) func(string) error {
	return func(text string) error {
		if text == "" {
			return nil
		}
		n, err := stream.ParseShardName(text)
		if err != nil {
			return fmt.Errorf("%q is not a shard id like shardId-000000000003", text)
		}
		*p = stream.ShardName(n)
		return nil
	}
}

func (t *tail) run(ctx context.Context, c *client.Client, args []string) error {
	from, err := t.place(time.Now())
	if err != nil {
		return err
	}
	opts := []client.SubscribeOption{client.OnSkipped(t.notJSON.add)}
	if t.filter != nil {
		opts = append(opts, client.WithFilter(t.filter.String()))
	}
	if !t.noFollow {
		t.notJSON.warnTo = t.Err
	}
	if t.shard != "" {
		opts = append(opts, client.WithShards(t.shard))
	}
	if t.noFollow {
		opts = append(opts, client.UntilCaughtUp())
	}
	if t.consumer != "" {
		opts = append(opts, client.AsConsumer(t.consumer))
	}
	if t.maxStale > 0 {
		opts = append(opts, client.FromReplicas(t.maxStale))
	}
	f, err := c.Follow(ctx, args[0], from, opts...)
	if err != nil {
		return err
	}
	defer t.notJSON.printTotal(t.Err)
	defer f.Close()
	w := bufio.NewWriterSize(t.Out, 256<<10)
	err = t.show(ctx, f, w)
	if ferr := w.Flush(); err == nil {
		err = ferr
	}
	return cli.QuietInterrupt(ctx, err)
}

// place is where --from says to begin. A sequence number says its shard too.
func (t *tail) place(now time.Time) (client.From, error) {
	text := t.from
	if text == "" {
		text = "latest"
		if t.noFollow {
			text = "horizon"
		}
	}
	from, shard, err := remote.ParsePlaceIn(t.shard, "--from", text, now)
	t.shard = shard
	return from, err
}

func (t *tail) show(ctx context.Context, f *client.Follower, w *bufio.Writer) error {
	shown := 0
	for {
		b, err := f.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for r := range t.records(b) {
			if err := t.record(w, b.Shard, r); err != nil {
				return err
			}
			if shown++; shown == t.limit {
				return nil
			}
		}
		if err := w.Flush(); err != nil {
			return err
		}
		if b.Ended {
			t.ended(b)
		}
	}
}

// ended tells a person at a terminal why a shard's records stop.
func (t *tail) ended(b *client.Batch) {
	if !cli.Terminal(t.Err) {
		return
	}
	var ids []string
	for _, c := range b.Children {
		ids = append(ids, c.ID)
	}
	fmt.Fprintf(t.Err, "-- %s is closed; continuing with %s\n", b.Shard, strings.Join(ids, " and "))
}

func (t *tail) record(w *bufio.Writer, shard string, r tailRecord) error {
	if !t.JSON() {
		if _, err := w.Write(r.Data); err != nil {
			return err
		}
		return w.WriteByte('\n')
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(struct {
		remote.RecordView
		SubSequence *int `json:"subSequence,omitempty"`
	}{remote.ViewOfRecord(shard, r.StoredRecord), r.subSequence})
}
