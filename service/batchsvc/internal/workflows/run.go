package workflows

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/service/batchsvc/internal/gluejobs"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/stream"
)

// The statuses of a run. As in AWS, a run with failed steps is also completed.
const (
	running   = "RUNNING"
	stopping  = "STOPPING"
	stopped   = "STOPPED"
	completed = "COMPLETED"
	skipped   = "ERROR" // a scheduled run exceeded the limit of concurrent runs
)

// run is a workflow run, or all that follows from one firing of a trigger outside workflows. The methods in
// this file decide what it does next, and use neither a clock nor storage.
type run struct {
	Realm      stream.Realm      `json:"realm"`
	Workflow   string            `json:"workflow,omitempty"`
	ID         string            `json:"id"`
	PreviousID string            `json:"previousId,omitempty"` // of the run that it resumes
	Status     string            `json:"status"`
	Error      string            `json:"error,omitempty"`
	StartedMs  int64             `json:"startedMs"`
	EndedMs    int64             `json:"endedMs,omitempty"`
	Properties map[string]string `json:"properties,omitempty"`
	Triggers   graph             `json:"triggers"`
}

// step is the execution of an action.
type step struct {
	ID        string     `json:"id"`              // of its job run, or the Step of its crawl
	State     runs.State `json:"state,omitempty"` // empty until it is known to have been started
	Error     string     `json:"error,omitempty"`
	StartedMs int64      `json:"startedMs,omitempty"`
	EndedMs   int64      `json:"endedMs,omitempty"`
	Inherited bool       `json:"inherited,omitempty"` // from the run that was resumed
}

func (r *run) newStep(t *trigger, action int) step {
	return step{ID: gluejobs.RunID(fmt.Sprintf("%s/%d/%s", r.ID, action, t.Name))}
}

func (r *run) fire(t *trigger) {
	for i := range t.Actions {
		t.Steps = append(t.Steps, r.newStep(t, i))
	}
}

// steps iterates over the steps of the triggers that have fired.
func (g graph) steps(yield func(node, *step) bool) {
	for _, t := range g {
		for i := range t.Steps {
			if !yield(t.Actions[i].node, &t.Steps[i]) {
				return
			}
		}
	}
}

// advance fires the triggers whose predicates hold, and ends the run if nothing is left to wait for.
func (r *run) advance(nowMs int64) (fired bool) {
	e := evaluation{r.Triggers, map[node]outcome{}}
	for _, t := range r.Triggers {
		if r.Status == running && t.Steps == nil && e.verdict(t) == holds {
			r.fire(t)
			fired = true
		}
	}
	busy := false
	for n, s := range r.Triggers.steps {
		busy = busy || !s.State.Ended()
		if s.State.Failure() && r.Error == "" {
			r.Error = fmt.Sprintf("The %s ended as %s: %s", n, s.State, s.Error)
		}
	}
	switch {
	case busy:
	case r.Status == stopping:
		r.Status, r.EndedMs = stopped, nowMs
	default:
		r.Status, r.EndedMs = completed, nowMs
	}
	return fired
}

type verdict int

const (
	never verdict = iota
	undecided
	holds
)

// outcome is what has become of a job or a crawler in a run. Several actions can name the same one, so
// conditions wait until no further step of it is possible. What fires then does not depend on timing.
type outcome struct {
	pending bool
	fresh   bool // a step is not inherited
	states  []runs.State
}

// matches demands that all steps have succeeded, or that any has ended in another wanted state.
func (o outcome) matches(want runs.State) bool {
	mixed := slices.ContainsFunc(o.states, func(s runs.State) bool { return s != want })
	return slices.Contains(o.states, want) && (want != runs.Succeeded || !mixed)
}

type evaluation struct {
	triggers graph
	outcomes map[node]outcome // a cache, without which the work would be exponential
}

func (e evaluation) outcome(n node) outcome {
	o, known := e.outcomes[n]
	if known {
		return o
	}
	for _, t := range e.triggers {
		for i, a := range t.Actions {
			switch {
			case a.node != n:
			case t.Steps == nil:
				o.pending = o.pending || e.verdict(t) != never
			default:
				s := t.Steps[i]
				o = outcome{o.pending || !s.State.Ended(), o.fresh || !s.Inherited, append(o.states, s.State)}
			}
		}
	}
	e.outcomes[n] = o
	return o
}

// verdict evaluates a trigger that has not fired. Inherited steps alone fire nothing.
func (e evaluation) verdict(t *trigger) verdict {
	if t.State != activated {
		return never
	}
	var pending, met bool
	needsAll := t.Logical != "ANY"
	for _, c := range t.Conditions {
		switch o := e.outcome(c.node); {
		case o.pending:
			pending = true
		case o.matches(c.State):
			met = met || o.fresh
		case needsAll:
			return never
		}
	}
	switch {
	case pending && (needsAll || !met):
		return undecided
	case met:
		return holds
	}
	return never
}

// restart prepares a run that has taken over the triggers of an ended one. It repeats the steps of the
// nodes with the given IDs, and discards the steps downstream of them. It returns the nodes that start at once.
func (r *run) restart(ids []string) (restarted []node, _ error) {
	attempted := map[string]node{}
	for n, s := range r.Triggers.steps {
		attempted[n.id()], s.Inherited = n, true
	}
	var selected []node
	for _, id := range ids {
		n, ok := attempted[id]
		if !ok {
			return nil, invalid("Node %s is not a job or a crawler that the run has attempted. Use a UniqueId from GetWorkflowRun with IncludeGraph.", id)
		}
		selected = append(selected, n)
	}
	downstream := r.Triggers.downstream(selected...)
	for _, t := range r.Triggers {
		if _, follows := downstream[t.node()]; follows {
			t.Steps = nil
		}
		for i := range t.Steps {
			if n := t.Actions[i].node; slices.Contains(selected, n) {
				t.Steps[i] = r.newStep(t, i)
				if !slices.Contains(restarted, n) {
					restarted = append(restarted, n)
				}
			}
		}
	}
	return restarted, nil
}
