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
		{name: "json", usage: "`FILE` for the report, which compare and merge read", write: (*figures.Report).WriteJSON},
		{name: "csv", usage: "`FILE` for its figures over time", write: (*figures.Report).WriteCSV},
		{name: "html", usage: "`FILE` for it as a page with plots", write: (*figures.Report).WriteHTML},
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
		return nil, &failure{code: exitUsage, err: err}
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
		Short: "Show the figures of two reports beside each other",
		Long:  `Show the figures of two reports, written by --json, beside each other, with the ratio of B to A, and the settings in which they differ.`,
		Example: `  runnel bench compare before.json after.json
  runnel bench produce --json after.json && runnel bench compare before.json after.json`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return usage("name two reports")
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
		Short: "Make one report of those of several processes",
		Long: `Make one report of those, written by --json, of processes that loaded one stream together. Their histograms are added, so that percentiles
are those of all calls.`,
		Example: `  runnel bench merge 1.json 2.json 3.json --html all.html
  for i in 1 2 3; do runnel bench produce --stream load --json $i.json & done; wait`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usage("name the reports")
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
