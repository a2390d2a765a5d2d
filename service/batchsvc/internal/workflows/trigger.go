package workflows

import (
	"time"

	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/lib/cron"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/batchsvc/internal/gluejobs"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
)

// The types and the states of a trigger.
const (
	onDemand    = "ON_DEMAND"
	scheduled   = "SCHEDULED"
	conditional = "CONDITIONAL"

	created     = "CREATED"
	activated   = "ACTIVATED"
	deactivated = "DEACTIVATED"
)

type trigger struct {
	Name        string              `json:"name"`
	Workflow    string              `json:"workflow,omitempty"`
	Type        string              `json:"type"`
	State       string              `json:"state"`
	Description string              `json:"description,omitempty"`
	Schedule    string              `json:"schedule,omitempty"`
	Logical     string              `json:"logical,omitempty"`
	Conditions  []condition         `json:"conditions,omitempty"`
	Actions     []action            `json:"actions"`
	Owner       principal.Principal `json:"owner,omitzero"`
	Tags        map[string]string   `json:"tags,omitempty"`
	// Steps exist only in a run's copy of a trigger that has fired. There is one for each action.
	Steps []step `json:"steps,omitempty"`
}

type condition struct {
	node
	State runs.State `json:"state"`
}

type action struct {
	node
	Arguments          gluejobs.Arguments `json:"arguments,omitzero"`
	TimeoutMinutes     int64              `json:"timeoutMinutes,omitempty"`
	NotifyDelayMinutes int64              `json:"notifyDelayMinutes,omitempty"`
}

func (t *trigger) node() node { return node{kindTrigger, t.Name} }

func (t *trigger) targets() []node {
	return lists.Map(t.Actions, func(a action) node { return a.node })
}

func (t *trigger) check() error {
	switch {
	case t.Type != onDemand && t.Type != scheduled && t.Type != conditional:
		return invalid("Triggers of type %s are not supported. Use ON_DEMAND, SCHEDULED or CONDITIONAL.", t.Type)
	case (t.Type == scheduled) != (t.Schedule != ""):
		return invalid("A SCHEDULED trigger needs a Schedule, and other types must not have one.")
	case (t.Type == conditional) != (len(t.Conditions) > 0):
		return invalid("A CONDITIONAL trigger needs a Predicate with Conditions, and other types must not have one.")
	case len(t.Conditions) > 1 && t.Logical == "":
		return invalid("A Predicate with several Conditions needs Logical: AND or ANY.")
	case t.Type == onDemand && t.State == activated:
		return invalid("StartOnCreation does not apply to an ON_DEMAND trigger. Call StartTrigger to fire it.")
	}
	return nil
}

// nextTime returns the first scheduled time after now, in milliseconds.
func (t *trigger) nextTime(now time.Time) (int64, error) {
	if len(t.Schedule) > maxScheduleBytes {
		return 0, invalid("Schedule must have at most %d characters.", maxScheduleBytes)
	}
	schedule, err := cron.Parse(t.Schedule)
	if err != nil {
		return 0, invalid("Schedule %q is invalid: %v.", t.Schedule, err)
	}
	next, ok := schedule.Next(now)
	if !ok {
		return 0, invalid("Schedule %q has no time in the future.", t.Schedule)
	}
	return next.UnixMilli(), nil
}
