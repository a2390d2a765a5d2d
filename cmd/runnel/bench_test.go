package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

// benchUntilBusy runs a short load, saves its report in file and returns its output. On a busy machine
// the load can end before its first put; it then runs for longer.
func benchUntilBusy(t *testing.T, file, scenario string, flags ...string) string {
	t.Helper()
	for duration := 300 * time.Millisecond; ; duration *= 4 {
		out := must(t, "", append([]string{"bench", scenario, "--duration", duration.String(), "--json", file}, flags...)...)
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var r figures.Report
		if err := json.Unmarshal(text, &r); err != nil {
			t.Fatal(err)
		}
		if r.Put.Records > 0 || duration > 5*time.Second {
			return out
		}
	}
}

// A short load of a node writes its reports, which are merged and compared, and leaves no stream.
func TestBench(t *testing.T) {
	t.Parallel()
	dev := startDev(t, filepath.Join(t.TempDir(), "data"), "--quotas", "off")
	dir := t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	out := benchUntilBusy(t, path("a.json"), "produce", "--rate", "500", "--csv", path("a.csv"), "--html", path("a.html"))
	if !strings.Contains(out, "produce for") || !strings.Contains(out, "p99") {
		t.Errorf("the report:\n%s", out)
	}
	for name, want := range map[string]string{"a.csv": "time,seconds,flow", "a.html": "<svg"} {
		if b, err := os.ReadFile(path(name)); err != nil || !strings.Contains(string(b), want) {
			t.Errorf("%s: %v, %.200s", name, err, b)
		}
	}
	var r figures.Report
	text := benchUntilBusy(t, path("verify.json"), "verify", "--keys", "hot", "--batch", "3", "--output", "json")
	if err := json.Unmarshal([]byte(text), &r); err != nil || r.Checked == nil || r.Checked.Acknowledged == 0 || len(r.Checked.Broken) != 0 {
		t.Errorf("%v, verify found %+v", err, r.Checked)
	}
	// The twin is another process that did the same at the same time.
	editReport(t, path("a.json"), path("twin.json"), func(r *figures.Report) { r.Began = r.Began.Add(time.Nanosecond) })
	if out := must(t, "", "bench", "merge", path("a.json"), path("twin.json"), "--json", path("b.json")); !strings.Contains(out, "2 processes") {
		t.Errorf("merged:\n%s", out)
	}
	if out := must(t, "", "bench", "compare", path("a.json"), path("b.json")); !strings.Contains(out, "put records/s") || !strings.Contains(out, "2.00") {
		t.Errorf("compared:\n%s", out)
	}
	if out := must(t, "", "bench", "queue", "--duration", "100ms", "--rate", "max", "--callers", "2", "--push"); !strings.Contains(out, "no record was lost, changed, in flight twice") {
		t.Errorf("the queue's report:\n%s", out)
	}
	if o := call(t, "", "bench", "usual", "--http", "127.0.0.1:1,"); o.code != cli.ExitUsage {
		t.Errorf("a list with an empty address: %+v", o)
	}
	if o := call(t, "", "bench", "queue", "--protocol", "json", "--receive-batch", "11"); o.code != cli.ExitUsage {
		t.Errorf("a batch that the AWS API does not allow: %+v", o)
	}
	benchUntilBusy(t, path("aws.json"), "produce", "--protocol", "json", "--http", dev.aws)
	if out := must(t, "", "stream", "kept"); strings.Contains(out, "bench") {
		t.Errorf("the cluster keeps a load's stream:\n%s", out)
	}
	if out := must(t, "", "stream", "list"); !strings.Contains(out, "There are no streams") {
		t.Errorf("a load has left something:\n%s", out)
	}
	if o := call(t, "", "bench", "produce", "--stream", "nothing", "--duration", "100ms"); o.code != cli.ExitNotFound {
		t.Errorf("a load of a stream that is not there: %+v", o)
	}
}
