package benchcmd

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/threshold"
	"github.com/runnel-io/runnel/internal/config"
)

func readReport(path string) (*figures.Report, error) {
	const maxReport = 256 << 20 // a soak of several days has a point for every second
	text, err := cli.ReadJSON(path, maxReport)
	if err != nil {
		return nil, cli.Usage("%w", err)
	}
	r, err := figures.Read(bytes.NewReader(text))
	if err != nil {
		return nil, cli.Usage("%s: %w", path, err)
	}
	return r, nil
}

func newCompare(std cli.Stdio) *cobra.Command {
	return &cobra.Command{
		Use:   "compare A B",
		Short: "Compare two reports side by side",
		Long: `Compare two reports written with --json. Shows their figures side by side, the ratio of B to A, and the settings
that differ.`,
		Example: `  runnel bench compare before.json after.json
  runnel bench produce --json after.json && runnel bench compare before.json after.json`,
		Args: cli.Args(2, 2, "specify two reports"),
		RunE: func(_ *cobra.Command, args []string) error {
			a, err := readReport(args[0])
			if err != nil {
				return err
			}
			b, err := readReport(args[1])
			if err != nil {
				return err
			}
			return figures.Compare(std.Out, a, b)
		},
	}
}

func newMerge(std cli.Stdio) *cobra.Command {
	s := &config.Settings{}
	var files reportFiles
	files.add(s)
	limits := addThresholds(s)
	cmd := &cobra.Command{
		Use:   "merge REPORT...",
		Short: "Merge the reports of several processes",
		Long: `Merge the --json reports of processes that loaded the same stream at the same time. Their histograms are added, so
the percentiles cover all requests. The merged figures must meet --threshold or, without it, the thresholds of the
reports.`,
		Example: `  runnel bench merge 1.json 2.json 3.json --html all.html
  for i in 1 2 3; do runnel bench produce --stream load --json $i.json & done; wait`,
		Args: cli.Args(1, math.MaxInt, "specify the reports to merge"),
	}
	cli.Bind(cmd, s, func(_ context.Context, args []string) error {
		reports, err := readDistinct(std, args)
		if err != nil {
			return err
		}
		all, err := figures.Merge(reports...)
		if err != nil {
			return cli.Usage("%w", err)
		}
		thresholds, err := mergedThresholds(limits, reports)
		if err != nil {
			return cli.Usage("%w", err)
		}
		all.Verdicts = threshold.Judge(all, thresholds)
		strict := len(thresholds) > 0
		var inputs usedFiles
		for _, path := range args {
			inputs.addPath("a report to merge", path)
		}
		// Without thresholds, --json may replace an input, whose figures it contains: scripts add up reports that way.
		if replaced, err := os.Stat(files.path("json")); err == nil && !strict {
			inputs = slices.DeleteFunc(inputs, func(f usedFile) bool { return os.SameFile(f.info, replaced) })
		}
		if err := files.create(std, strict, inputs); err != nil {
			return err
		}
		if err := files.write(all); err != nil {
			return err
		}
		if err := all.Text(std.Out); err != nil {
			return err
		}
		return mergedOutcome(all, reports)
	})
	limits.allowRepeats(cmd)
	return cmd
}

// readDistinct reads reports, and leaves out those that repeat an earlier one, which would double its rates.
func readDistinct(std cli.Stdio, paths []string) (reports []*figures.Report, _ error) {
	first := map[[sha256.Size]byte]string{}
	for _, path := range paths {
		r, err := readReport(path)
		if err != nil {
			return nil, err
		}
		hash := sha256.New()
		if err := r.WriteJSON(hash); err != nil {
			return nil, err
		}
		sum := [sha256.Size]byte(hash.Sum(nil))
		if earlier, repeated := first[sum]; repeated {
			fmt.Fprintf(std.Err, "warning: %s is the same report as %s, and counts only once\n", path, earlier)
			continue
		}
		first[sum], reports = path, append(reports, r)
	}
	return reports, nil
}

// mergedOutcome returns the error for the exit code of a merge, which only thresholds make a judgment.
func mergedOutcome(all *figures.Report, parts []*figures.Report) error {
	switch err := verdictOutcome(all); {
	case len(all.Verdicts) == 0:
		return nil
	case all.Checked != nil && len(all.Checked.Broken) > 0:
		return &cli.Failure{Code: cli.ExitCorrupt, Err: scenario.ErrBroken}
	case err == nil && slices.ContainsFunc(parts, endedEarly):
		return &cli.Failure{Code: cli.ExitThreshold, Err: errors.New("a load was interrupted, so it has not shown that the thresholds hold")}
	default:
		return err
	}
}

// endedEarly reports whether a load was interrupted although it had a duration.
func endedEarly(r *figures.Report) bool {
	var text string
	if i := slices.IndexFunc(r.Setup, func(s figures.Setting) bool { return s.Name == "duration" }); i >= 0 {
		text = r.Setup[i].Value
	} else if i := slices.IndexFunc(loads, func(l loadCommand) bool { return l.name == r.Load }); i >= 0 {
		text = loads[i].duration
	}
	duration, err := time.ParseDuration(text)
	return r.Interrupted && (err != nil || duration > 0)
}

// mergedThresholds returns those of the setting or else those of the reports, which are all of one load.
func mergedThresholds(limits thresholdSetting, reports []*figures.Report) ([]threshold.Threshold, error) {
	load := scenario.TraitsOf(reports[0].Load, scenario.Config{})
	if thresholds, err := limits.parse(load); err != nil || len(thresholds) > 0 {
		return thresholds, err
	}
	var texts []string
	for _, r := range reports {
		for _, v := range r.Verdicts {
			if !slices.Contains(texts, v.Threshold) {
				texts = append(texts, v.Threshold)
			}
		}
	}
	thresholds, err := threshold.Parse(strings.Join(texts, ", "), load)
	if err != nil {
		return nil, fmt.Errorf("the thresholds of the reports: %w", err)
	}
	return thresholds, nil
}
