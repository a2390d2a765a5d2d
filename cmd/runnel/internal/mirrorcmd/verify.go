package mirrorcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newVerify(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify NAME", Short: "Compare the copies with their source, shard by shard",
		Long: `Read both sides up to the last copied record of each shard, and compare their counts and checksums. Producers may keep
writing. Records that have expired on either side are left out. Then prove that the checkpoints of the lease tables and
of a standby's consumers lead to the right records in the copies.

The command has no time limit, and takes about as long as the first copy did. The exit code is 0 if both sides are
equal, 7 if a shard differs or a checkpoint does not resolve, and 3 if a stream or a consumer could not be compared.`,
		Example: "  runnel mirror verify move\n  runnel mirror verify standby --stream orders --output json",
	}
	only := cmd.Flags().String("stream", "", "verify only the stream with this `NAME` at the source")
	explainSourceErrors(cmd)
	return c.bind(cmd, func(ctx context.Context) error {
		if err := cli.CheckUTF8(*only); err != nil {
			return err
		}
		call, err := c.api.VerifyMirror(ctx, &runnelv1.VerifyMirrorRequest{Name: c.name, Stream: *only, Checkpoints: true})
		if err != nil {
			return err
		}
		all, err := receive(c, call.Recv, func(done int) string { return "compared " + cli.Plural(done, "shard") })
		if err != nil {
			return err
		}
		var shards, consumers []*runnelv1.VerifyMirrorResponse
		for _, r := range all {
			if r.GetConsumer() == "" {
				shards = append(shards, r)
			} else {
				consumers = append(consumers, r)
			}
		}
		summary, failure := verdict(shards)
		if failure == nil {
			summary, failure = checkpointVerdict(summary, consumers)
		}
		if c.JSON() {
			err = cli.PrintJSON(c.Out, map[string]any{"equal": failure == nil, "shards": remote.Views(shards, view), "consumers": remote.Views(consumers, view)})
		} else {
			err = printSections(c.Out, comparisonSection(shards), checkpointSection(consumers))
		}
		return c.Done(cmp.Or(failure, err), "%s", summary)
	})
}

func verdict(shards []*runnelv1.VerifyMirrorResponse) (summary string, _ error) {
	var different, skipped, pending int
	var records uint64
	for _, s := range shards {
		records += s.GetCopy().GetRecords()
		switch {
		case s.GetShardId() == "":
			skipped++
		case s.GetProblem() != "":
			different++
		case s.GetPending():
			pending++
		}
	}
	switch {
	case different > 0:
		return "", &cli.Failure{Code: cli.ExitCorrupt, Err: fmt.Errorf("the copy differs from the source in %s", cli.Plural(different, "shard"))}
	case skipped > 0:
		return "", &cli.Failure{Code: cli.ExitUnavailable, Err: fmt.Errorf("%s could not be compared", cli.Plural(skipped, "stream"))}
	case len(shards) == 0:
		return "", wrongState("the mirror has no stream to compare")
	}
	summary = fmt.Sprintf("equal: %s in %s", cli.Plural(records, "record"), cli.Plural(len(shards), "shard"))
	if pending > 0 {
		summary += fmt.Sprintf("; the source has later records in %s", cli.Plural(pending, "shard"))
	}
	return summary, nil
}

// checkpointVerdict continues the summary of the shards.
func checkpointVerdict(summary string, consumers []*runnelv1.VerifyMirrorResponse) (string, error) {
	var wrong, skipped int
	var resolved, pending uint64
	for _, c := range consumers {
		resolved, pending = resolved+uint64(c.GetCheckpoints()), pending+uint64(c.GetPendingCheckpoints())
		if c.GetShardId() != "" {
			wrong++
		} else if c.GetProblem() != "" {
			skipped++
		}
	}
	switch {
	case wrong > 0:
		return "", &cli.Failure{Code: cli.ExitCorrupt, Err: fmt.Errorf("checkpoints of %s do not resolve in the copy", cli.Plural(wrong, "consumer"))}
	case skipped > 0:
		return "", &cli.Failure{Code: cli.ExitUnavailable, Err: fmt.Errorf("the checkpoints of %s could not be checked", cli.Plural(skipped, "consumer"))}
	case pending > 0:
		return fmt.Sprintf("%s; %s resolved, %d pending", summary, cli.Plural(resolved, "checkpoint"), pending), nil
	case resolved > 0:
		return fmt.Sprintf("%s; %s resolved", summary, cli.Plural(resolved, "checkpoint")), nil
	}
	return summary, nil
}

func checkpointSection(consumers []*runnelv1.VerifyMirrorResponse) *section {
	table := newSection("STREAM", "CONSUMER", "RESOLVED", "PENDING", "PROBLEM")
	for _, c := range consumers {
		table.add(cli.Dash(c.GetStream()), c.GetConsumer(), cli.Number(uint64(c.GetCheckpoints())), cli.Number(uint64(c.GetPendingCheckpoints())),
			cli.Dash(strings.TrimPrefix(c.GetProblem(), c.GetConsumer()+": ")))
	}
	return table
}

func comparisonSection(shards []*runnelv1.VerifyMirrorResponse) *section {
	table := newSection("STREAM", "SHARD", "SOURCE", "COPY", "CHECKSUM", "RESULT")
	for _, s := range shards {
		if s.GetShardId() == "" {
			table.add(s.GetStream(), "-", "-", "-", "-", "not compared: "+s.GetProblem())
			continue
		}
		result := cmp.Or(s.GetProblem(), "equal")
		if s.GetPending() {
			result += "; the source has later records"
		}
		if s.GetExpired() > 0 {
			result += "; " + cli.Plural(s.GetExpired(), "expired record") + " left out"
		}
		table.add(s.GetStream(), s.GetShardId(), cli.Number(s.GetSource().GetRecords()), cli.Number(s.GetCopy().GetRecords()),
			cli.Dash(fmt.Sprintf("%.16s", s.GetCopy().GetChecksum())), result)
	}
	return table
}
