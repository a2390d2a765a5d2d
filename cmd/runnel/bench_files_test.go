package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
)

func contentOf(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// editReport saves a changed copy of a report.
func editReport(t *testing.T, from, to string, change func(*figures.Report)) {
	t.Helper()
	r, err := figures.Read(strings.NewReader(contentOf(t, from)))
	if err != nil {
		t.Fatal(err)
	}
	change(r)
	var text bytes.Buffer
	if err := r.WriteJSON(&text); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(to, text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestBenchKeepsItsInputs(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startTestNodes(t, 1, func(*node.Config) {})
		const content = "10 1\n"
		input := workloadFile(t, "input.txt", content)
		link := filepath.Join(t.TempDir(), "link")
		if err := os.Symlink(input, link); err != nil {
			t.Fatal(err)
		}
		for flags, code := range map[string]int{
			"--samples": cli.ExitUsage, "--template": cli.ExitUsage, "--threshold put.failed<=0 --sizes": cli.ExitUsage,
			"--sizes": cli.ExitOK, // as released
		} {
			o := call(t, "", append(strings.Fields("bench produce --duration 1s --rate 2 "+flags), input, "--csv", link)...)
			if wantFailure(t, o, code, "is not written, because it is also the file of --"); contentOf(t, input) != content {
				t.Fatalf("%s: the input was overwritten", flags)
			}
		}
	})
}

func TestBenchMerge(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startTestNodes(t, 1, func(*node.Config) {})
		dir := t.TempDir()
		sound, copied, broken := filepath.Join(dir, "sound.json"), filepath.Join(dir, "copy.json"), filepath.Join(dir, "broken.json")
		must(t, "", "bench", "verify", "--duration", "1s", "--rate", "10", "--json", sound)
		editReport(t, sound, copied, func(*figures.Report) {})
		editReport(t, sound, broken, func(r *figures.Report) { r.Checked.Broken["lost"] = 1 })

		once := must(t, "", "bench", "merge", sound)
		if o := call(t, "", "bench", "merge", sound, sound, copied); o.code != cli.ExitOK || o.out != once || strings.Count(o.err, "counts only once") != 2 {
			t.Errorf("one report three times: %+v", o)
		}
		wantFailure(t, call(t, "", "bench", "merge", broken, "--threshold", "put.failed<=0"), cli.ExitCorrupt, "verification failed")
		wantFailure(t, call(t, "", "bench", "merge", sound, "--threshold", "put.failed<=0", "--json", sound), cli.ExitUsage, "also a report to merge")
		wantFailure(t, call(t, "", "bench", "merge", sound, "--html", sound), cli.ExitOK, "warning: --html")
		// Without thresholds, violations leave the exit code alone, and --json may replace an input.
		must(t, "", "bench", "merge", sound, broken, "--json", sound)
		if !strings.Contains(contentOf(t, sound), `"processes": 2`) {
			t.Error("the merged report has not replaced its input")
		}
	})
}
