package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/runnel-io/runnel/cmd/runnel/internal/feed"
	"github.com/runnel-io/runnel/internal/lib/textfile"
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
	return feed.Open(name, r.std.in)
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

func inputName(name string) string { return feed.Name(name) }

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

func resumeHint(done int64) string {
	if done == 0 {
		return ""
	}
	return fmt.Sprintf("\nTo continue with the same input, add --skip-records %d.", done)
}
