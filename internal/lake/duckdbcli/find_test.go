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
	const rejectsNoInit = `case "$*" in *-no-init*) exit 1; esac; `
	behindLauncher := func(script string) map[string]string {
		return map[string]string{"bin/duckdb": launcher, packaged: "#!/bin/sh\n" + script}
	}
	for want, files := range map[string]map[string]string{
		"runnel install duckdb":   {},
		"wrapper script":          {"bin/duckdb": "#!/bin/sh\necho v2.0.1"},
		"is not a program for":    {"bin/duckdb": "not a program"},
		"1.4.9 is too old":        behindLauncher(rejectsNoInit + "echo v1.4.9"),
		"1.5.0 is too old":        behindLauncher(rejectsNoInit + "echo v1.5.0"),
		"(exit status 3)":         behindLauncher("exit 3"),
		"as DuckDB does":          behindLauncher("echo Usage"),
		"glibc":                   behindLauncher(`echo "$0: error while loading shared libraries: libstdc++.so.6: cannot open" >&2; exit 127`),
		"current glibc":           behindLauncher("echo \"$0\"': /lib/libc.so.6: version `GLIBC_2.28'\"' not found\" >&2; exit 1"),
		"install a current glibc": {"bin/duckdb": launcher, packaged: "#!/missing/loader"},
		"":                        behindLauncher("echo v2.0.1 1234"),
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
		} else if strings.Contains(err.Error(), "glibc") != strings.Contains(want, "glibc") {
			t.Errorf("system libraries are blamed wrongly: %v", err)
		}
	}
}

func TestFindNamesAFileThatIsNotExecutable(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "duckdb")
	if err := os.WriteFile(path, []byte("\x7fELF"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	for name, want := range map[string]string{"": "not executable", path: "not executable", dir: "not found", "other": "not found"} {
		if _, err := Find(t.Context(), name); !errors.Is(err, ErrNotInstalled) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", name, err, want)
		}
	}
}
