//go:build faults

package mirror

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// The exit codes of docs/start/command-line.md.
const (
	exitFailed      = 1
	exitUsage       = 2
	exitUnavailable = 3
	exitNotFound    = 9
	exitInUse       = 10
)

// status is a part of the JSON output of "runnel mirror status".
type status struct {
	State, Problem     string
	UnacknowledgedGaps int
	Progress           struct{ CopiedRecords, LagMs int }
	Streams            []struct {
		Gaps []struct {
			After, Before struct{ SequenceNumber string }
		}
	}
}

// poll repeats a command until check accepts its output.
func (s *site) poll(line, what string, check func(stdout string) bool) {
	s.t.Helper()
	testenv.EventuallyNoError(s.t, what, func() error {
		r := s.cli().Run(s.t, strings.Fields(line)...)
		if r.Code == exitUsage {
			s.t.Fatal(r.Err())
		}
		if check(r.Stdout) {
			return nil
		}
		retry.Sleep(s.t.Context(), 300*time.Millisecond) // each attempt starts a process
		return fmt.Errorf("%s prints:\n%s%s", line, r.Stdout, r.Stderr)
	})
}

// awaitOutput repeats a command until it prints a text.
func (s *site) awaitOutput(line, text string) {
	s.t.Helper()
	s.poll(line, "the output has "+text, func(out string) bool { return strings.Contains(out, text) })
}

func (s *site) awaitStatus(mirror, what string, holds func(status) bool) (last status) {
	s.t.Helper()
	s.poll("mirror status --shards --output json "+mirror, what, func(out string) bool {
		last = status{}
		return json.Unmarshal([]byte(out), &last) == nil && holds(last)
	})
	return last
}

// rejects runs a command that must fail with an exit code and a message that has all of the texts.
func (s *site) rejects(line string, code int, texts ...string) {
	s.t.Helper()
	r := s.cli().Run(s.t, strings.Fields(line)...)
	s.t.Logf("%s\n%s", line, r.Stderr)
	if r.Code != code {
		s.t.Errorf("the exit code is %d, want %d\n%s", r.Code, code, r.Stdout)
	}
	for _, text := range texts {
		if !strings.Contains(r.Stderr, text) {
			s.t.Errorf("the message lacks %q", text)
		}
	}
}
