package engine

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/check"
)

const storedFile = "testdata/stored/snapshots.json"

var storeNew = flag.Bool("store", false, "add snapshots for the entries of "+storedFile+" that have none")

// storedSnapshots is state as released versions wrote it. Entries are added, but never rewritten.
type storedSnapshots struct {
	Before, After []string // the input rows
	Entries       []struct {
		Code     string
		Snapshot []byte
	}
}

// A change to the planner, to a type rule or to an operator's layout fails this test. Such a change
// needs a migration, or applications cannot resume after an upgrade.
func TestStoredSnapshotsResume(t *testing.T) {
	var stored storedSnapshots
	must := newSession(t).must
	text, err := os.ReadFile(storedFile)
	must(err)
	must(json.Unmarshal(text, &stored))
	run := func(s *session, lines []string) string {
		s.output.Reset()
		for _, line := range lines {
			s.must(s.send(line))
		}
		return s.output.String()
	}
	var words []string
	for n := range stored.Entries {
		entry := &stored.Entries[n]
		words = append(words, regexp.MustCompile(`\w+`).FindAllString(entry.Code, -1)...)
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			s := startStages(t, entry.Code, Limits{})
			if run(s, stored.Before); *storeNew && entry.Snapshot == nil {
				entry.Snapshot = s.instance.Snapshot(nil)
			}
			want := run(s, stored.After)
			if s.must(s.start()); run(s, stored.After) == want {
				t.Fatalf("the output does not depend on the state:\n%s\n%s", entry.Code, want)
			}
			s.must(s.start())
			if err := s.instance.Resume(entry.Snapshot); err != nil {
				t.Fatalf("%v\n%s", err, entry.Code)
			}
			if got := run(s, stored.After); got != want {
				t.Errorf("%s\nafter resuming:\n%s\nwithout interruption:\n%s", entry.Code, got, want)
			}
		})
	}
	for _, name := range check.Functions() {
		if !slices.Contains(words, name) {
			t.Errorf("no entry of %s calls %s; add one, and run this test with -store", storedFile, name)
		}
	}
	if *storeNew && !t.Failed() {
		var b strings.Builder
		encoder := json.NewEncoder(&b)
		encoder.SetEscapeHTML(false)
		encoder.SetIndent("", " ")
		must(encoder.Encode(stored))
		must(os.WriteFile(storedFile, []byte(b.String()), 0o644))
	}
}
