package local

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/node/inspect"
	"github.com/runnel-io/runnel/storage"
)

// Inspect returns "runnel inspect".
func Inspect(std cli.Stdio) *cobra.Command {
	var output string
	s := &config.Settings{}
	cli.AddOutput(s, &output)
	cmd := &cobra.Command{
		Use:     "inspect DIR",
		Short:   "Inspect and verify the data directory of a stopped node",
		GroupID: "node",
		Long: `Show the Raft groups, logs, shards and segments in the data directory of a stopped node, and verify them. Every
block is checked against its checksum, its key, the segment directory and its shard's index and counters. Each
group's log, term and vote are checked as at startup. Nothing is changed.

Exit code 7 means that corruption was found, or that the store cannot be opened. The findings are:
  bad-block         a block fails its checksum or does not match its key; its records are not served
  bad-row           a row is corrupt, misplaced, missing or of an unknown kind, or a shard's index skips a block
  bad-table         a store file fails its checksum; the rest of that segment was not checked
  bad-state         a group's state cannot be read; the group will not start
  bad-identity      the node's identity is missing or corrupt
  bad-log           a group's log, term or vote is corrupt, has a gap or lacks synced entries; the group will not start
  missing-records   a shard has fewer records than its counter says
  orphan-block      a block is in an unlisted segment, or beyond the last assigned position
  overlapping-runs  a position was assigned twice`,
		Example: "  runnel inspect " + cli.Home(config.DefaultDataDir("dev")) + "\n  runnel inspect /var/lib/runnel --output json | jq .findings",
		Args:    cli.OneArg("specify one data directory"),
	}
	return cli.Bind(cmd, s, func(ctx context.Context, args []string) error {
		return inspectDir(ctx, std, args[0], output == "json")
	})
}

const repairHint = `Start the node and run "runnel cluster verify", which repairs what has another copy and names what is lost.
If the node does not start, replace it or restore a backup.`

func inspectDir(ctx context.Context, std cli.Stdio, dir string, asJSON bool) error {
	bar := progress.NewBar(std.Err, -1, "checking", true)
	defer bar.Finish()
	report, err := inspect.Run(ctx, inspect.Config{
		Dir: dir, Logger: slog.New(slog.DiscardHandler),
		Progress: func(done, total int64) { bar.Total(total); bar.Set(done) },
	})
	bar.Finish()
	switch {
	case errors.Is(err, storage.ErrLocked):
		return &cli.Failure{Code: cli.ExitLocked, Err: fmt.Errorf("%s is in use by another process", dir), Hint: "Stop the node first; only a stopped node's data can be inspected."}
	case errors.Is(err, storage.ErrCorrupt):
		return &cli.Failure{Code: cli.ExitCorrupt, Err: fmt.Errorf("the store cannot be opened: %w", err), Hint: repairHint}
	case errors.Is(err, storage.ErrNotFound):
		return &cli.Failure{Code: cli.ExitNotFound, Err: fmt.Errorf("%s is not a node's data directory", dir), Hint: `Specify the directory that "runnel dev" prints as "data", or the --data-dir of "runnel server".`}
	case err != nil:
		return err
	}
	if asJSON {
		err = cli.PrintJSON(std.Out, report)
	} else {
		err = printReport(std, report)
	}
	if err == nil && len(report.Findings) > 0 {
		err = &cli.Failure{Code: cli.ExitCorrupt, Err: fmt.Errorf("corruption detected: %s", cli.Plural(len(report.Findings), "finding")), Hint: repairHint}
	}
	return err
}

func printReport(std cli.Stdio, r *inspect.Report) error {
	fmt.Fprintf(std.Out, "node %s in %s: %s\nmetadata: %s\n", r.Node, cli.Home(r.Dir), cli.Plural(len(r.Streams), "stream"), logText(r.Metadata))
	for _, g := range r.Groups {
		fmt.Fprintf(std.Out, "\ngroup %d: next position %s, time %s, %s\n  kind %s, %s\n",
			g.Group, cli.Number(g.NextPosition), stamp(g.TimeMs), logText(g.Log), g.Kind, cli.Plural(g.Rows, "row"))
		if g.EvictedObjects > 0 {
			fmt.Fprintf(std.Out, "  only in tiered storage, and not counted or verified below: %s in %s\n", bytesOf(g.EvictedBytes), cli.Plural(g.EvictedObjects, "object"))
		}
		if len(g.Shards) > 0 {
			t := cli.NewTable(std.Out, "STREAM", "SHARD", "PHASE", "RECORDS", "BYTES", "BLOCKS", "FIRST", "LAST", "NEWEST")
			for _, s := range g.Shards {
				t.Row(s.Stream, s.Shard, s.Phase, cli.Number(s.Records), bytesOf(s.Bytes), cli.Number(s.Blocks),
					s.FirstPosition, s.LastPosition, stamp(s.LastArrivalMs))
			}
			if err := t.Flush(); err != nil {
				return err
			}
		}
		if len(g.Segments) > 0 {
			fmt.Fprintln(std.Out)
			t := cli.NewTable(std.Out, "CLASS", "SEGMENT", "POSITIONS", "BLOCKS", "BYTES", "OLDEST", "NEWEST")
			for _, s := range g.Segments {
				t.Row(s.Class, s.Segment, fmt.Sprintf("%d to %d", s.FirstPosition, s.LastPosition), cli.Number(s.FoundBlocks),
					bytesOf(s.FoundBytes), stamp(s.FirstArrivalMs), stamp(s.LastArrivalMs))
			}
			if err := t.Flush(); err != nil {
				return err
			}
		}
	}
	fmt.Fprintf(std.Out, "\nverified %s with %s in %s, %s\n", cli.Plural(r.Verified.Blocks, "block"), cli.Plural(r.Verified.Records, "record"),
		cli.Plural(r.Verified.Rows, "row"), bytesOf(r.Verified.Bytes))
	if r.Verified.Unapplied > 0 {
		fmt.Fprintf(std.Out, "%s in the log not applied yet; they are applied at the next start\n", cli.Plural(r.Verified.Unapplied, "block"))
	}
	for _, f := range r.Findings {
		fmt.Fprintln(std.Out, f)
	}
	if len(r.Findings) == 0 {
		fmt.Fprintln(std.Out, "no corruption found")
	}
	return nil
}

func logText(l inspect.Log) string {
	return fmt.Sprintf("log %d to %d, applied %d, term %d", l.First, l.Last, l.Applied, l.Term)
}

func bytesOf(n uint64) string { return cli.Size(int64(n)) } //nolint:gosec // bytes on one disk

func stamp(ms int64) string {
	if ms == 0 {
		return "-"
	}
	return cli.Moment(time.UnixMilli(ms))
}
