package main

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"syscall"

	"github.com/runnel-io/runnel/cmd/runnel/internal/feed"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/textfile"
)

// maxTextFile limits the decoded size of a file that is read whole.
const maxTextFile = 1 << 20

// fileArgument returns the optional file after a command's first argument, or "-".
func fileArgument(args []string) string {
	if len(args) < 2 {
		return "-"
	}
	return args[1]
}

// open opens a file, or standard input for "-". length is -1 if it is unknown.
func (r *remote) open(name string) (input io.ReadCloser, length int64, err error) {
	if name == "-" {
		return io.NopCloser(r.std.in), -1, nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, 0, usage("%w", err)
	}
	length = -1
	switch info, err := file.Stat(); {
	case err == nil && info.IsDir():
		return nil, 0, errors.Join(usage("%s is a directory; specify a file", name), file.Close())
	case err == nil && info.Mode().IsRegular():
		length = info.Size()
	}
	return file, length, nil
}

// openRecords is open for the input of a command that puts records. An argument that names no file
// may have been meant as the record itself.
func (r *remote) openRecords(name, command string) (input io.ReadCloser, length int64, err error) {
	input, length, err = r.open(name)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ENAMETOOLONG) {
		err = withPipeHint(err, command)
	}
	return input, length, err
}

// withPipeHint returns a usage error that shows how to give command a record without a file.
func withPipeHint(err error, command string) error {
	return &failure{Code: exitUsage, Err: err, Hint: "Records come from a file or from standard input. To put text, pipe it in: echo 'TEXT' | " + command}
}

// readAll returns the text of a file, or of standard input for "-".
func (r *remote) readAll(name string) (string, error) {
	input, _, err := r.open(name)
	if err != nil {
		return "", err
	}
	defer input.Close()
	text, err := textfile.ReadAll(input, maxTextFile)
	if err == nil {
		err = textfile.CheckUTF8(text)
	}
	if err != nil {
		return "", usage("%s: %w", inputName(name), err)
	}
	return string(text), nil
}

func inputName(name string) string {
	if name == "-" {
		return "standard input"
	}
	return name
}

// readJSON returns the text of a file that holds one valid JSON value.
func readJSON(name string, limit int) ([]byte, error) {
	text, err := textfile.ReadFile(name, limit)
	if err != nil {
		return nil, err
	}
	if err := textfile.CheckJSON(text); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

const recordInputHelp = `A record is a line. In a .csv file it is a row, and in a pretty-printed .json file a document or an element of an array; --format
overrides this. The input may be gzip-compressed, UTF-8 or UTF-16, with any line ends. Blank lines are skipped. --raw turns all of this off.`

// recordInput holds the settings that split the input of put and delivery put into records.
type recordInput struct {
	format   string
	raw      bool
	skip     int
	fromName bool // the file name chose the format
}

func (in *recordInput) add(s *config.Settings) {
	s.Add(config.Setting{
		Name: "format", Usage: "`FORMAT` of the input: lines, json (documents or an array), csv, or auto to choose by the file name",
		Default: "auto", Parse: config.OneOf(&in.format, "auto", "lines", "json", "csv"),
	})
	s.Add(config.Setting{
		Name: "raw", Usage: "`on|off`: split the input at line feeds only, and keep every other byte and every blank line",
		Default: "off", Bool: true, Parse: config.Switch(&in.raw),
	})
	s.Add(config.Setting{
		Name: "skip-records", Usage: "leave out the first `COUNT` records: a CSV header, or those that an interrupted run stored",
		Default: "0", Parse: config.Int(&in.skip, 0, math.MaxInt),
	})
}

// formatOf chooses the format of a file. keyField is the path of --key-field, if it is set.
func (in *recordInput) formatOf(file, keyField string, notes io.Writer) (feed.Format, error) {
	switch {
	case in.raw && (in.format == "json" || in.format == "csv"):
		return 0, usage("--raw reads lines; it cannot be combined with --format %s", in.format)
	case keyField != "" && in.format == "csv":
		return 0, usage("--key-field needs JSON; with --format csv use --partition-key or --random-key")
	case in.raw:
		return feed.Raw, nil
	case in.format == "lines":
		return feed.Lines, nil
	case in.format == "csv":
		return feed.CSV, nil
	case feed.IndexesArray(keyField):
		return feed.JSONKeepArrays, nil
	case in.format == "json":
		return feed.JSON, nil
	case keyField != "":
		return feed.JSONObjects, nil
	}
	format := feed.FormatOfFile(file, notes)
	in.fromName = format != feed.Lines
	return format, nil
}

// formatHint explains how to read input that err rejected because of an assumed format.
func (in *recordInput) formatHint(err error) string {
	var input *feed.InputError
	var line *feed.LineError
	switch {
	case fromNode(err) || !errors.As(err, &input) && !errors.As(err, &line):
		return ""
	case in.fromName:
		return "\nThe file name selected the format. To put each line as it is, use --format lines or --raw."
	case input != nil && !in.raw:
		return "\nTo put the bytes of each line unchanged, use --raw."
	}
	return ""
}

func resumeHint(done int64) string {
	if done == 0 {
		return ""
	}
	return fmt.Sprintf("\nTo continue with the same input, add --skip-records %d.", done)
}
