package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
)

func TestDeadLettersAreRestoredExportedAndDiscarded(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		world, backup, restored := newOutside(t), t.TempDir(), t.TempDir()
		start := func(dir string) {
			startTestNodes(t, 1, func(cfg *node.Config) {
				world.connect(cfg)
				cfg.DataDir = dir
			})
		}
		expect := func(command, want string) {
			t.Helper()
			if o := call(t, "", words(command)...); !strings.Contains(o.out+o.err, want) {
				t.Errorf("%s: got %+v, want %q", command, o, want)
			}
		}
		start(t.TempDir())
		// The processor rejects every record, so the endpoint is never called.
		out := must(t, `{"HttpEndpointDestinationConfiguration": {"EndpointConfiguration": {"Url": "http://127.0.0.1:1/", "AccessKey": "k"},
			"BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0}, "ProcessingConfiguration": {"Enabled": true, "Processors": [
				{"Type": "RecordDeAggregation", "Parameters": [{"ParameterName": "SubRecordType", "ParameterValue": "JSON"}]}]}}}`,
			words("delivery create d --destination -")...)
		if !strings.Contains(out, "the cluster keeps its dead letters") {
			t.Errorf("create printed %q", out)
		}
		put := func(records, want string) {
			must(t, records, words("delivery put d")...)
			testenv.Eventually(t, want, func() bool { return strings.Contains(must(t, "", words("delivery status d")...), want) })
		}
		put("one\ntwo\n", "dead letters in the cluster: 2 records")
		mustRun(t, "backup "+backup, "restore "+backup+" --data-dir "+restored)
		expect("delivery dead-letters discard d", "add --yes")
		expect("delivery dead-letters discard d --yes --kind splunk-failed", "no such dead letters")
		expect("delivery dead-letters discard d --yes --kind processing-failed --since 1h", "2 records discarded")
		expect("delivery dead-letters list d", "d has no dead letters")

		// The restored delivery stream is paused and lacks its access key, which must not hide its dead letters.
		start(restored)
		expect("delivery dead-letters list d", `"two\n"`)
		expect("delivery dead-letters list d --limit 1", "more than 1 dead letter")
		lines, file := must(t, "", words("delivery dead-letters export d -")...), filepath.Join(t.TempDir(), "letters.jsonl")
		if o := call(t, "", words("delivery dead-letters export d - --discard")...); o.code != cli.ExitUsage {
			t.Errorf("discarding what was only printed: %+v", o)
		}
		expect("delivery dead-letters export d "+file+" --discard", "2 records discarded")
		expect("delivery dead-letters export d "+file, "already exists")
		if got, err := os.ReadFile(file); err != nil || string(got) != lines || strings.Count(lines, "\n") != 2 || !strings.Contains(lines, `"rawData":"b25lCg=="`) {
			t.Errorf("the file has %q (%v), and standard output had %q", got, err, lines)
		}
		expect("delivery status d", "dead letters in the cluster: 0 records")
	})
}
