// Package duckdbcli finds the DuckDB command-line program, for the query service and for runnel doctor.
package duckdbcli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// Install says how to get the program.
const Install = "install DuckDB 1.5 or later on the node, for example with `pip install duckdb-cli`, and put it on PATH or name it with --duckdb"

// ErrNotInstalled is wrapped by every error that means there is no usable program.
var ErrNotInstalled = errors.New("queries need the DuckDB program")

// Program is an installed DuckDB.
type Program struct {
	Path    string // of the executable itself, never of a link or a launcher
	Version string // such as "2.0.1"
}

// Find locates the program with the given name or path, "duckdb" by default, and checks its version.
// Callers of the query APIs see its errors, so they contain no paths.
func Find(ctx context.Context, name string) (Program, error) {
	path, err := exec.LookPath(cmp.Or(name, "duckdb"))
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	if err != nil {
		return Program{}, unusable("it was not found")
	}
	if path, err = skipLauncher(path); err != nil {
		return Program{}, err
	}
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cmd := exec.CommandContext(limited, path, "-no-init", "-version")
	cmd.Env, cmd.WaitDelay = []string{}, 10*time.Second
	out, err := cmd.Output()
	if ctx.Err() != nil {
		return Program{}, context.Cause(ctx)
	}
	var major, minor, patch int
	if _, scanErr := fmt.Sscanf(string(out), "v%d.%d.%d", &major, &minor, &patch); err != nil || scanErr != nil {
		return Program{}, unusable("the installed one does not answer -version (on Linux it needs glibc and libstdc++)")
	}
	version := fmt.Sprintf("%d.%d.%d", major, minor, patch)
	if major < 1 || major == 1 && minor < 5 {
		return Program{}, unusable("version " + version + " is too old")
	}
	return Program{Path: path, Version: version}, nil
}

func unusable(reason string) error {
	return fmt.Errorf("%w, but %s: %s", ErrNotInstalled, reason, Install)
}

// skipLauncher returns the executable behind the Python script that pip installs. No script is
// ever run: its child would not get the limits, and would survive the node.
func skipLauncher(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", unusable("the installed one is not readable")
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 4096))
	if !bytes.HasPrefix(head, []byte("#!")) {
		return path, nil
	}
	if bytes.Contains(head, []byte("duckdb_cli")) {
		for _, packages := range []string{"../lib*/python*/*-packages", ".."} { // the second is pip's --target
			if found, _ := filepath.Glob(filepath.Join(filepath.Dir(path), packages, "duckdb_cli", "duckdb")); len(found) > 0 {
				return found[0], nil
			}
		}
	}
	return "", fmt.Errorf("%w, but the installed one is a wrapper script: name the executable that it starts with --duckdb", ErrNotInstalled)
}
