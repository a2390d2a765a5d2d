package config

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func TestFileValues(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", "/home/me")
	for file, want := range map[string]string{
		`data-dir = "data"`:                           "data",
		`data-dir = 'my # data' # note`:               "my # data",
		"data-dir = data   # my data":                 "data",
		"; caf\xe9\ndata-dir=data\t; note":            "data",
		`data-dir = a#b;c\d's`:                        `a#b;c\d's`,
		"data-dir = ~/data":                           "/home/me/data",
		`data-dir = "${HOME}/data"`:                   "/home/me/data",
		"\ufeffdata-dir = data\r\nquotas = off\r\n":   "data",
		"quotas = off\rdata-dir = data\r":             "data",
		"\xff\xfe" + utf16LE("data-dir = data\r\n"):   "data",
		"keyring = # none\nzone = ~\ndata-dir = data": "data",
	} {
		if d, err := load(t, file, nil); err != nil || d.DataDir != want || d.Keyring != "" {
			t.Errorf("%q: data-dir %q, error %v; want %q", file, d.DataDir, err, want)
		}
	}
	if d, err := load(t, "", map[string]string{"RUNNEL_KEYRING": "~/ring"}, "--data-dir=~"); err != nil || d.DataDir != "/home/me" || d.Keyring != "/home/me/ring" {
		t.Errorf("~ in a flag and a variable: %q, %q, %v", d.DataDir, d.Keyring, err)
	}
}

func utf16LE(ascii string) string { return strings.Join(strings.Split(ascii, ""), "\x00") + "\x00" }

func TestFileErrors(t *testing.T) {
	t.Chdir(t.TempDir())
	for file, want := range map[string]string{
		"[runnel]\nquotas = off":        "runnel.conf:1: the file has no sections",
		"\ntrace-to: http://h/?a=b":     "runnel.conf:2: the file is not YAML: write `trace-to = value`",
		`data-dir = "data`:              `the closing " is missing`,
		`join = "a:1", "b:1"`:           "text follows the closing quote",
		"data-dir = “data”":             "typographic quotes",
		"data-dir = $STATE/runnel":      "cannot expand $STATE",
		"data-dir = ~ann/runnel":        "cannot expand ~ann",
		"data-dir = donn\xe9es":         "Latin-1",
		"export RUNNEL_DATA_DIR=x":      `did you mean "data-dir"?`,
		strings.Repeat("what\n", 10000): "runnel.conf:21: too many errors",
	} {
		if _, err := load(t, file, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: got %v, want %q", file, err, want)
		}
	}
}

// A node must not start on an empty directory while its data is under the literal name.
func TestDataUnderTheLiteralName(t *testing.T) {
	for _, literal := range []string{`"data"`, "data # note", "~/data"} {
		dir := t.TempDir()
		t.Chdir(dir)
		t.Setenv("HOME", dir)
		if err := os.MkdirAll(literal, 0o700); err != nil {
			t.Fatal(err)
		}
		if d, err := load(t, "data-dir = "+literal, nil); err != nil || d.DataDir != literal {
			t.Errorf("%s alone: %q, %v", literal, d.DataDir, err)
		}
		if err := os.Mkdir("data", 0o700); err != nil {
			t.Fatal(err)
		}
		if _, err := load(t, "data-dir = "+literal, nil); err == nil || !strings.Contains(err.Error(), "literal name") {
			t.Errorf("%s: %v", literal, err)
		}
	}
}

func TestFlagsOfOtherCommands(t *testing.T) {
	root, create, tail := &cobra.Command{}, &cobra.Command{}, &cobra.Command{}
	root.AddCommand(create, tail)
	var shards int
	other := &Settings{}
	other.Add(Setting{Name: "shards", Parse: Int(&shards, 1, 9)})
	other.Bind(create)
	var c Client
	s := c.Settings("raw", "json")
	s.Bind(tail)
	for output, ok := range map[string]bool{"table": true, "csv": true, "safe-csv": true, "xml": false} {
		file := "shards = 4\noutput = " + output
		err := s.Load(Sources{File: "f", Known: Names(root), ReadFile: func(string) ([]byte, error) { return []byte(file), nil }})
		if (err == nil) != ok || ok && c.Output != "raw" {
			t.Errorf("%q: output %q, error %v", file, c.Output, err)
		}
	}
}

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{"7d": 168 * time.Hour, "1d12h": 36 * time.Hour, "0.5d": 12 * time.Hour, "90s": 90 * time.Second} {
		if got, err := ParseDuration(text); got != want || err != nil {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "d", "7", "-1d", "1d-1h", "1h1d", "7days", "999999d", "106751d24h"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

func FuzzParseFile(f *testing.F) {
	f.Add("a = \"x\" # c\n[s]\nb: 1", "v # 1")
	f.Fuzz(func(t *testing.T, text, value string) {
		if _, faults := parseFile("f", text, []string{"a", "b"}); len(faults) > maxFileFaults+1 {
			t.Errorf("%d faults", len(faults))
		}
		if d, err := ParseDuration(value); err == nil && strings.Contains(value, "d") && d < 0 {
			t.Errorf("%q overflows to %v", value, d)
		}
		if strings.ContainsAny(value, "\"\n") {
			return
		}
		lines, faults := parseFile("f", `a = "`+value+`" # comment`, []string{"a"})
		if len(faults) > 0 || lines["a"].text != value {
			t.Errorf("quoted %q is read as %q, %v", value, lines["a"].text, faults)
		}
	})
}
