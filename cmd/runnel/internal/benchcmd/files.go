package benchcmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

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
	return slices.ContainsFunc(b, func(f *reportFile) bool { return f.name == name })
}

// path returns the value of one of the settings.
func (b reportFiles) path(name string) string {
	return b[slices.IndexFunc(b, func(f *reportFile) bool { return f.name == name })].path
}

// create makes the files before there is anything to lose. It overwrites neither an input nor one
// report with another: that is an error if strict, and otherwise the report is left out with a warning.
func (b reportFiles) create(std cli.Stdio, strict bool, used usedFiles) (err error) {
	for _, f := range b {
		if f.path == "" {
			continue
		}
		if role := used.roleOf(f.path); role != "" {
			if err := rejectOrWarn(std, strict, fmt.Errorf("--%s: %s is not written, because it is also %s", f.name, f.path, role)); err != nil {
				return err
			}
			continue
		}
		if f.file, err = os.Create(f.path); err != nil {
			return cli.Usage("--%s: %w", f.name, err)
		}
		used.addOpen("the file of --"+f.name, f.file)
	}
	return nil
}

// usedFiles are files that a command has another use for.
type usedFiles []usedFile

type usedFile struct {
	role string
	info os.FileInfo
}

func (u *usedFiles) addPath(role, path string) {
	if info, err := os.Stat(path); err == nil {
		*u = append(*u, usedFile{role, info})
	}
}

func (u *usedFiles) addOpen(role string, file *os.File) {
	if info, err := file.Stat(); err == nil {
		*u = append(*u, usedFile{role, info})
	}
}

// roleOf returns the use of the file at path under any of its names, or "". Devices and pipes have
// none, because writing to them destroys nothing.
func (u usedFiles) roleOf(path string) string {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	for _, used := range u {
		if os.SameFile(info, used.info) {
			return used.role
		}
	}
	return ""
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
