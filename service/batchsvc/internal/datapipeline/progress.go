package datapipeline

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/expression"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
)

// The statuses of an instance.
const (
	statusWaiting       = "WAITING_ON_DEPENDENCIES"
	statusRunning       = "RUNNING"
	statusFinished      = "FINISHED"
	statusFailed        = "FAILED"
	statusTimedOut      = "TIMEDOUT"
	statusCanceled      = "CANCELED"
	statusCascadeFailed = "CASCADE_FAILED"
	// statusBlocked follows a failed dependency if failures do not cascade. The API shows it as statusWaiting.
	statusBlocked = "BLOCKED"
)

// These limits keep the progress within one row.
const (
	maxActiveInstances = definition.MaxObjects
	maxHistoryBytes    = 128 << 10
	maxReasonLength    = 500
)

// progress is the state of a pipeline's schedule and instances.
type progress struct {
	Active          bool         `json:"active,omitempty"`
	FirstActivation time.Time    `json:"firstActivation,omitzero"`
	From            time.Time    `json:"from,omitzero"` // the next interval starts no earlier
	Due             time.Time    `json:"due,omitzero"`  // of the next interval; zero if there is none
	Executions      []*execution `json:"executions,omitempty"`
}

// execution is the instances of one interval. Each follows those that it depends on.
type execution struct {
	definition.Interval
	Instances []*instance `json:"instances"`
}

// instance is an activity in one interval.
type instance struct {
	Activity string    `json:"activity"`
	Status   string    `json:"status"`
	Reason   string    `json:"reason,omitempty"` // why it failed or waits
	Started  time.Time `json:"started"`
	Ready    time.Time `json:"ready,omitzero"` // since when it waits only for preconditions
	Ended    time.Time `json:"ended,omitzero"`
	// Requested is the status that it gets once its run has stopped.
	Requested string `json:"requested,omitempty"`
	// Resume means that a deactivation has cancelled it, so that it runs again when the pipeline is active.
	Resume    bool `json:"resume,omitempty"`
	Reruns    int  `json:"reruns,omitempty"`
	Attempts  int  `json:"attempts,omitempty"`  // of its runs that have ended
	Successes int  `json:"successes,omitempty"` // a rerun commits again only after a success
}

func (in *instance) unfinished() bool {
	return in.Status == statusWaiting || in.Status == statusRunning
}

func (in *instance) setReason(text string) { in.Reason = fmt.Sprintf("%.*s", maxReasonLength, text) }

func (in *instance) rerun(now time.Time) {
	*in = instance{Activity: in.Activity, Status: statusWaiting, Started: now, Reruns: in.Reruns + 1, Attempts: in.Attempts, Successes: in.Successes}
}

func (e *execution) unfinished() bool {
	return slices.ContainsFunc(e.Instances, (*instance).unfinished)
}

func (e *execution) id(in *instance) string { return "@" + in.Activity + "_" + timeText(e.Start) }

func timeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(expression.TimeLayout)
}

// startFields returns the runtime fields that an activity can use. They hold no text from data, which could reach a shell.
func (e *execution) startFields(in *instance) (fields definition.Fields) {
	fields.Add("@id", e.id(in))
	fields.Add("@scheduledStartTime", timeText(e.Start))
	fields.Add("@scheduledEndTime", timeText(e.End))
	fields.Add("@actualStartTime", timeText(in.Started))
	return fields
}

// allFields returns the runtime fields for alarms and the API. Some may be empty.
func (e *execution) allFields(in *instance) definition.Fields {
	status, ended := in.Status, timeText(in.Ended)
	if status == statusBlocked {
		status, ended = statusWaiting, ""
	}
	return append(e.startFields(in), definition.Fields{
		{Key: "@status", Value: status},
		{Key: "@actualEndTime", Value: ended},
		{Key: "@attemptCount", Value: strconv.Itoa(in.Attempts)},
		{Key: "@failureReason", Value: in.Reason},
		{Key: "errorMessage", Value: in.Reason},
		{Key: "errorStackTrace"},
		{Key: "@componentParent", Value: in.Activity, Ref: true},
	}...)
}

// instances iterates over all instances, the oldest first.
func (g *progress) instances(yield func(*execution, *instance) bool) {
	for _, e := range g.Executions {
		for _, in := range e.Instances {
			if !yield(e, in) {
				return
			}
		}
	}
}

// load counts the unfinished executions, and all their instances.
func (g *progress) load() (executions, instances int) {
	for _, e := range g.Executions {
		if e.unfinished() {
			executions, instances = executions+1, instances+len(e.Instances)
		}
	}
	return executions, instances
}

// cancel asks the driver to end all unfinished instances.
func (g *progress) cancel(resume bool) {
	for _, in := range g.instances {
		in.Resume = resume && (in.Resume || in.unfinished() && in.Requested == "")
		if in.unfinished() {
			in.Requested = cmp.Or(in.Requested, statusCanceled)
		}
	}
}

// trim drops the oldest finished executions. The newest always stays.
func (g *progress) trim() {
	bytes := 0
	for i := len(g.Executions) - 2; i >= 0; i-- {
		e := g.Executions[i]
		if slices.ContainsFunc(e.Instances, func(in *instance) bool { return in.unfinished() || in.Resume }) {
			continue
		}
		if bytes += len(kvdoc.Encode(e)); bytes > maxHistoryBytes {
			g.Executions = slices.Delete(g.Executions, i, i+1)
		}
	}
}

func (g *progress) state() string {
	switch running, _ := g.load(); {
	case g.FirstActivation.IsZero():
		return "PENDING"
	case !g.Active && running > 0:
		return "DEACTIVATING"
	case !g.Active:
		return "INACTIVE"
	case running == 0 && g.Due.IsZero():
		return "FINISHED"
	}
	return "SCHEDULED"
}

// health describes the latest execution that has ended, if any.
func (g *progress) health() string {
	for _, e := range slices.Backward(g.Executions) {
		switch {
		case e.unfinished():
		case slices.ContainsFunc(e.Instances, func(in *instance) bool { return in.Status != statusFinished }):
			return "ERROR"
		default:
			return "HEALTHY"
		}
	}
	return ""
}
