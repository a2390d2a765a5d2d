package duckdbcli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFind(t *testing.T) {
	const launcher, packaged = "#!/bin/python\nfrom duckdb_cli.__main__ import main", "lib/python3.13/site-packages/duckdb_cli/duckdb"
	for want, files := range map[string]map[string]string{
		"pip install duckdb-cli": {},
		"wrapper script":         {"bin/duckdb": "#!/bin/sh\necho v2.0.1"},
		"does not answer":        {"bin/duckdb": "not a program"},
		"1.4.9 is too old":       {"bin/duckdb": launcher, packaged: "#!/bin/sh\necho v1.4.9"},
		"":                       {"bin/duckdb": launcher, packaged: "#!/bin/sh\necho v2.0.1 1234"},
	} {
		dir := t.TempDir()
		for name, content := range files {
			path := filepath.Join(dir, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o700)); err != nil {
				t.Fatal(err)
			}
		}
		t.Setenv("PATH", filepath.Join(dir, "bin"))
		program, err := Find(t.Context(), "")
		if want == "" {
			if err != nil || program.Version != "2.0.1" || !strings.HasSuffix(program.Path, packaged) {
				t.Errorf("behind pip's launcher: %v, %v", program, err)
			}
		} else if !errors.Is(err, ErrNotInstalled) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), dir) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
