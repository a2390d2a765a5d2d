package benchcmd

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/threshold"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/textfile"
)

func readReport(path string) (*figures.Report, error) {
	const maxReport = 256 << 20 // a soak of several days has a point for every second
	text, err := textfile.ReadFile(path, maxReport)
	if err != nil {
		return nil, &cli.Failure{Code: cli.ExitUsage, Err: err}
	}
	if err := textfile.CheckJSON(text); err != nil {
		return nil, cli.Usage("%s: %w", path, err)
	}
	r, err := figures.Read(bytes.NewReader(text))
	if err != nil {
		return nil, cli.Usage("%s: %w", path, err)
	}
	return r, nil
}

func newCompare(std Stdio) *cobra.Command {
	return &cobra.Command{
		Use:   "compare A B",
		Short: "Compare two reports side by side",
		Long: `Compare two reports written with --json. Shows their figures side by side, the ratio of B to A, and the settings
that differ.`,
		Example: `  runnel bench compare before.json after.json
  runnel bench produce --json after.json && runnel bench compare before.json after.json`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return cli.Usage("specify two reports")
			}
			return nil
		},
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

func newMerge(std Stdio) *cobra.Command {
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
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cli.Usage("specify the reports to merge")
			}
			return nil
		},
	}
	s.Bind(cmd)
	limits.allowRepeats(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := s.Load(cli.Sources(cmd), config.Known()...); err != nil {
			return err
		}
		var reports []*figures.Report
		for _, path := range args {
			r, err := readReport(path)
			if err != nil {
				return err
			}
			reports = append(reports, r)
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
		if err := files.create(); err != nil {
			return err
		}
		if err := files.write(all); err != nil {
			return err
		}
		if err := all.Text(std.Out); err != nil {
			return err
		}
		return verdictOutcome(all)
	}
	return cmd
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
