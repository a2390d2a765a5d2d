package mirrorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

type finding = runnelv1.CheckMirrorResponse

const (
	checkPassed   = runnelv1.CheckMirrorResponse_RESULT_PASSED
	checkWarning  = runnelv1.CheckMirrorResponse_RESULT_WARNING
	checkFailed   = runnelv1.CheckMirrorResponse_RESULT_FAILED
	checkUntested = runnelv1.CheckMirrorResponse_RESULT_UNTESTED
)

func newCheck(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "check --from SOURCE --stream STREAM", Short: "Find out whether a mirror would work, without creating it", Args: cobra.NoArgs,
		Long: `Try the rights that a mirror needs, sample each shard and lease table, test what a mirror assumes about its source, and
estimate the time and the disk space for the copy. Give it the flags that you would give "runnel mirror create".

The check only reads, and stays within the read share. A node runs it, with the credentials and the network rules that
the mirror would have. The exit code is 1 if a check has failed.`,
		Example: "  runnel mirror check --from https://kinesis.eu-west-1.amazonaws.com --stream orders --lease-table billing",
	}
	spec := sourceFlags(cmd)
	readShareFlag(cmd, spec)
	f := cmd.Flags()
	f.BoolVar(&spec.FanOut, "fan-out", false, "check for a mirror that reads with enhanced fan-out; the check itself registers no consumer")
	f.StringSliceVar(&spec.LeaseTables, "lease-table", nil, "comma-separated `NAMES` of KCL lease tables to check; write TABLE=STREAM for a single-stream table if there are several streams")
	f.StringVar(&spec.LeaseEndpoint, "lease-endpoint", "", "`URL` of the DynamoDB endpoint that has the lease tables (default: derived from --from)")
	return c.Bind(cmd, func(ctx context.Context, conn *client.Client, _ []string) error {
		if err := c.completeSpec(cmd, spec); err != nil {
			return err
		}
		call, err := conn.MirrorChecks().CheckMirror(ctx, &runnelv1.CheckMirrorRequest{Spec: spec})
		if err != nil {
			return err
		}
		findings, err := c.receiveFindings(call.Recv)
		if err != nil {
			return err
		}
		summary, failure := checkVerdict(findings)
		if c.JSON() {
			err = cli.PrintJSON(c.Out, map[string]any{"passed": failure == nil, "findings": remote.Views(findings, findingView)})
		} else {
			err = printSections(c.Out, findingSection(findings), estimateSection(findings), remedySection(findings))
		}
		return c.Done(cmp.Or(failure, err), "%s", summary)
	})
}

// receiveFindings returns the findings by subject, and shows the responses without a result as progress.
func (c *command) receiveFindings(next func() (*finding, error)) (all []*finding, _ error) {
	bar := progress.NewBar(c.Err, -1, "connecting to the source", false)
	defer bar.Finish()
	defer bar.Spin()()
	for {
		switch f, err := next(); {
		case errors.Is(err, io.EOF):
			slices.SortStableFunc(all, func(a, b *finding) int { return strings.Compare(a.GetSubject(), b.GetSubject()) })
			return all, nil
		case err != nil:
			return nil, err
		case f.GetResult() == runnelv1.CheckMirrorResponse_RESULT_UNSPECIFIED:
			bar.Describe(f.GetDetail())
		default:
			all = append(all, f)
		}
	}
}

func resultText(f *finding) string { return strings.TrimPrefix(f.GetResult().String(), "RESULT_") }

func findingView(f *finding) any {
	members := messageView(f.ProtoReflect())
	members["result"] = resultText(f)
	return members
}

func checkVerdict(findings []*finding) (summary string, _ error) {
	count := map[runnelv1.CheckMirrorResponse_Result]int{}
	for _, f := range findings {
		count[f.GetResult()]++
	}
	if count[checkFailed] > 0 {
		return "", &cli.Failure{Code: cli.ExitFailed, Err: fmt.Errorf("%s failed", cli.Plural(count[checkFailed], "check"))}
	}
	return fmt.Sprintf("no check failed: %d passed, %s, %d untested", count[checkPassed], cli.Plural(count[checkWarning], "warning"), count[checkUntested]), nil
}

// findingSection has one row for all that a subject has passed, and one for each other finding.
func findingSection(findings []*finding) *section {
	table, passed := newSection("SUBJECT", "RESULT", "CHECK"), map[string][]string{}
	for _, f := range findings {
		if f.GetResult() == checkPassed {
			passed[f.GetSubject()] = append(passed[f.GetSubject()], f.GetCheck())
		}
	}
	for _, f := range findings {
		subject := cli.Dash(f.GetSubject())
		if names := passed[f.GetSubject()]; names != nil {
			table.add(subject, "PASSED", strings.Join(names, ", "))
			delete(passed, f.GetSubject())
		}
		if f.GetResult() != checkPassed {
			table.add(subject, resultText(f), f.GetCheck()+": "+f.GetDetail())
		}
	}
	return table
}

func estimateSection(findings []*finding) *section {
	table := newSection("ESTIMATE", "RECORDS", "SIZE", "DISK", "TIME TO CATCH UP")
	for _, f := range findings {
		e := f.GetEstimate()
		if e == nil {
			continue
		}
		took := "never"
		if e.GetDurationMs() >= 0 {
			took = cli.Took(time.Duration(e.GetDurationMs()) * time.Millisecond)
		}
		table.add(cmp.Or(f.GetSubject(), "all streams"), cli.Number(e.GetRecords()), cli.Size(int64(e.GetBytes())), cli.Size(int64(e.GetDiskBytes())), took)
	}
	if len(table.rows) == 2 { // the total of one stream
		table.rows = table.rows[1:]
	}
	return table
}

func remedySection(findings []*finding) *section {
	table, listed := newSection("CHECK", "WHAT TO DO"), map[string]bool{"": true}
	for _, f := range findings {
		if !listed[f.GetRemedy()] {
			listed[f.GetRemedy()] = true
			table.add(f.GetCheck(), f.GetRemedy())
		}
	}
	return table
}
