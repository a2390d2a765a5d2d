package runtimes

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestFind(t *testing.T) {
	home := t.TempDir()
	bin := filepath.Join(home, "bin")
	t.Setenv("PATH", bin)
	if err := os.Mkdir(bin, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, script := range map[string]string{ // like the shims of a version manager
		"python3":    `echo notice; echo '{"program": "/default/python3"}'`,
		"python3.12": `echo '{"program": "/exact/python3"}'`,
		"python3.13": "exit 127",
		"ric":        "",
		"java":       "",
	} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	table, err := Parse([]string{" ruby* = ric -v", "python3.9=python3 -m awslambdaric", "java17=java", "java21=java Main"})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"python3.12": "/exact/python3 bootstrap.py", "python3.13": "/default/python3 bootstrap.py",
		"python3.9": "/default/python3 -m awslambdaric ", "ruby3.4": bin + "/ric -v ", "provided.al2": " ",
		"go1.x": " ", "python2.7": "/default/python3 bootstrap.py", "java17": bin + "/java ", "java21": bin + "/java Main ",
	} {
		r, err := table.Find(name)
		if got := strings.Join(r.Command, " ") + " " + r.Bootstrap.Name; got != want || err != nil || slices.Contains(r.Readable, home) {
			t.Errorf("%s: %q reading %v, %v, want %q", name, got, r.Readable, err, want)
		}
	}
	for name, want := range map[string]string{
		"java99": "not available", "nodejs6.10": "not available",
		"nodejs22.x": "not available", "ric": "not supported", "python3.1/../ric": "not supported", "": "not supported",
	} {
		if _, err := table.Find(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
	for _, mapping := range []string{"python3", "python3= ", "=python3", "[=python3"} {
		if _, err := Parse([]string{mapping}); err == nil {
			t.Errorf("%q was accepted", mapping)
		}
	}
}

func TestJavaWithoutExecutableMemoryNamesTheRemedy(t *testing.T) {
	program := filepath.Join(t.TempDir(), "java")
	script := "#!/bin/sh\necho Failed to mark memory page as executable - check if grsecurity/PaX is enabled; exit 1"
	if err := os.WriteFile(program, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	java, _ := languageOf(program)
	if _, err := java.probe(program); err == nil || !strings.Contains(err.Error(), "MemoryDenyWriteExecute=no") {
		t.Errorf("got %v, want the setting that lets Java run", err)
	}
}
