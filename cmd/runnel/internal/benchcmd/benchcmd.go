// Package benchcmd holds the "runnel bench" commands: it turns their settings into a run of package
// scenario, and the run's report into files and an exit code.
package benchcmd

import (
	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

// New returns the bench command.
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "bench",
		Short:   "Load-test a node or cluster and verify its guarantees",
		GroupID: "use",
		Long: `Generate load on a node or cluster and report throughput and latency. Without --stream, a run creates a temporary
stream and deletes it at the end. Ctrl-C stops the load and still prints the report.

With --threshold, a run that misses a limit on latency, rejections, rate or lag exits with code 11. --search finds the
highest rate that meets the thresholds, and the number of shards that it needs.

To generate load from several processes or machines, give them the same --stream and combine their reports with
"runnel bench merge".`,
		Example: `  runnel bench produce
  runnel bench mixed --threshold 'read.p99<500ms, put.failed<0.1%'
  runnel bench produce --search --threshold 'put.p99<20ms' --html search.html
  runnel bench verify --duration 5m
  runnel bench compare before.json after.json`,
	}
	for _, l := range loads {
		cmd.AddCommand(newLoad(std, l))
	}
	cmd.AddCommand(newRecords(std), newCompare(std), newMerge(std))
	return cmd
}
