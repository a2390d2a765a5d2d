package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/internal/config"
)

// benchFiles are where a report is written to, beside standard output.
type benchFiles []*benchFile

type benchFile struct {
	name, usage string
	write       func(*figures.Report, io.Writer) error
	path        string
	file        *os.File
}

func (b *benchFiles) add(s *config.Settings) {
	*b = benchFiles{
		{name: "json", usage: "write the report as JSON to `FILE`, for bench compare and bench merge", write: (*figures.Report).WriteJSON},
		{name: "csv", usage: "write the report's time series as CSV to `FILE`", write: (*figures.Report).WriteCSV},
		{name: "html", usage: "write the report as an HTML page with charts to `FILE`", write: (*figures.Report).WriteHTML},
	}
	for _, f := range *b {
		s.Add(config.Setting{Name: f.name, Usage: f.usage, Parse: optional(&f.path)})
	}
}

func (b benchFiles) has(name string) bool {
	for _, f := range b {
		if f.name == name {
			return true
		}
	}
	return false
}

// create makes the files before there is anything to lose.
func (b benchFiles) create() (err error) {
	for _, f := range b {
		if f.path == "" {
			continue
		}
		if f.file, err = os.Create(f.path); err != nil {
			return usage("--%s: %w", f.name, err)
		}
	}
	return nil
}

func (b benchFiles) write(r *figures.Report) error {
	var errs []error
	for _, f := range b {
		if f.file == nil {
			continue
		}
		if err := errors.Join(f.write(r, f.file), f.file.Close()); err != nil {
			errs = append(errs, fmt.Errorf("write %s: %w", f.path, err))
		}
	}
	return errors.Join(errs...)
}

func readReport(path string) (*figures.Report, error) {
	const maxReport = 256 << 20 // a soak of several days has a point for every second
	text, err := readJSON(path, maxReport)
	if err != nil {
		return nil, &failure{Code: exitUsage, Err: err}
	}
	r, err := figures.Read(bytes.NewReader(text))
	if err != nil {
		return nil, usage("%s: %w", path, err)
	}
	return r, nil
}

func newBenchCompare(std stdio) *cobra.Command {
	return &cobra.Command{
		Use:   "compare A B",
		Short: "Compare two reports side by side",
		Long: `Compare two reports written with --json. Shows their figures side by side, the ratio of B to A, and the settings
that differ.`,
		Example: `  runnel bench compare before.json after.json
  runnel bench produce --json after.json && runnel bench compare before.json after.json`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return usage("specify two reports")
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
			return figures.Compare(std.out, a, b)
		},
	}
}

func newBenchMerge(std stdio) *cobra.Command {
	s := &config.Settings{}
	var files benchFiles
	files.add(s)
	cmd := &cobra.Command{
		Use:   "merge REPORT...",
		Short: "Merge the reports of several processes",
		Long: `Merge the --json reports of processes that loaded the same stream at the same time. Their histograms are added, so
the percentiles cover all requests.`,
		Example: `  runnel bench merge 1.json 2.json 3.json --html all.html
  for i in 1 2 3; do runnel bench produce --stream load --json $i.json & done; wait`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usage("specify the reports to merge")
			}
			return nil
		},
	}
	s.Bind(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := s.Load(sources(cmd), config.Known()...); err != nil {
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
			return usage("%w", err)
		}
		if err := files.create(); err != nil {
			return err
		}
		if err := files.write(all); err != nil {
			return err
		}
		return all.Text(std.out)
	}
	return cmd
}
