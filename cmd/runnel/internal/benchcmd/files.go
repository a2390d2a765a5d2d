package benchcmd

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
)

// reportFiles are where a report is written to, beside standard output.
type reportFiles []*reportFile

type reportFile struct {
	name, usage string
	write       func(*figures.Report, io.Writer) error
	path        string
	file        *os.File
}

func (b *reportFiles) add(s *config.Settings) {
	*b = reportFiles{
		{name: "json", usage: "write the report as JSON to `FILE`, for bench compare and bench merge", write: (*figures.Report).WriteJSON},
		{name: "csv", usage: "write the report's time series as CSV to `FILE`", write: (*figures.Report).WriteCSV},
		{name: "html", usage: "write the report as an HTML page with charts to `FILE`", write: (*figures.Report).WriteHTML},
	}
	for _, f := range *b {
		s.Add(config.Setting{Name: f.name, Usage: f.usage, Parse: cli.AnyText(&f.path)})
	}
}

func (b reportFiles) has(name string) bool {
	for _, f := range b {
		if f.name == name {
			return true
		}
	}
	return false
}

// create makes the files before there is anything to lose.
func (b reportFiles) create() (err error) {
	for _, f := range b {
		if f.path == "" {
			continue
		}
		if f.file, err = os.Create(f.path); err != nil {
			return cli.Usage("--%s: %w", f.name, err)
		}
	}
	return nil
}

func (b reportFiles) write(r *figures.Report) error {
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
