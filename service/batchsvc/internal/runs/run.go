// Package runs schedules the runs of Glue jobs and of Data Pipeline activities.
//
// Any node with capacity claims a waiting run and renews a lease while it executes it, so a change of
// leader interrupts nothing. The owner of the partition fails the attempts whose leases have expired, and
// calls the drivers, which submit further runs. docs/internals/formats/jobs.md describes the rows.
package runs

import (
	"encoding/json"
	"net/url"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

// Partition holds all rows of the jobs service.
const Partition kv.Partition = "jobs"

// Group is the runs that share a history and a limit of concurrency, such as those of one job.
type Group struct {
	Realm stream.Realm `json:"realm"`
	Kind  string       `json:"kind"` // selects the Executor
	Name  string       `json:"name"`
}

// path escapes the name, so that no group's keys begin with those of another.
func (g Group) path(id string) string { return g.Kind + "/" + url.PathEscape(g.Name) + "/" + id }

func (g Group) runKey(id string) []byte { return kvdoc.Key("run", g.Realm, g.path(id)) }

// State is the state of an attempt. The values are Glue's.
type State string

// The states of an attempt.
const (
	Waiting   State = "WAITING"
	Running   State = "RUNNING"
	Stopping  State = "STOPPING"
	Succeeded State = "SUCCEEDED"
	Failed    State = "FAILED"
	TimedOut  State = "TIMEOUT"
	Stopped   State = "STOPPED"
)

// Ended reports whether an attempt stays in this state.
func (s State) Ended() bool { return s == Succeeded || s == Stopped || s.Failure() }

// Failure reports whether an attempt has failed or timed out.
func (s State) Failure() bool { return s == Failed || s == TimedOut }

// Attempt is one execution of a run.
type Attempt struct {
	State     State  `json:"state"`
	Node      string `json:"node,omitempty"`
	Error     string `json:"error,omitempty"`
	QueuedMs  int64  `json:"queuedMs"`
	StartedMs int64  `json:"startedMs,omitempty"`
	EndedMs   int64  `json:"endedMs,omitempty"`
}

// Run is a piece of work with its attempts.
type Run struct {
	Group
	ID    string          `json:"id"`
	Spec  json.RawMessage `json:"spec"`            // for Executor.Execute
	Needs string          `json:"needs,omitempty"` // for Executor.Reserve; all nodes keep it in memory

	Retries       int           `json:"retries,omitempty"`
	RetryDelay    time.Duration `json:"retryDelayNs,omitempty"`
	Timeout       time.Duration `json:"timeoutNs,omitempty"` // of each attempt; 0 means none
	RetryTimeouts bool          `json:"retryTimeouts,omitempty"`

	// MaxConcurrent, unless 0, keeps the run from starting while that many earlier runs of its group are
	// unfinished. With Queue it then waits, and otherwise it is rejected.
	MaxConcurrent int  `json:"maxConcurrent,omitempty"`
	Queue         bool `json:"queue,omitempty"`

	// The scheduler sets the rest.
	Number   int64     `json:"number"` // in the group, from 1
	Attempts []Attempt `json:"attempts"`
}

// Last returns the latest attempt. If that has ended, so has the run, because a retry is stored together
// with the failure before it.
func (r *Run) Last() *Attempt { return &r.Attempts[len(r.Attempts)-1] }

func (r *Run) shouldRetry() bool {
	state := r.Last().State
	return len(r.Attempts) <= r.Retries && (state == Failed || state == TimedOut && r.RetryTimeouts)
}
