package datapipeline

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/activity"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/stream"
)

const (
	// Other pipelines wait for the checks of preconditions. A pass begins none after checkBudget, and those of one
	// instance end after checkTimeout.
	checkBudget  = 500 * time.Millisecond
	checkTimeout = 3 * time.Second
	alarmRetries = 5
	alarmPause   = 30 * time.Second // the timeout of an attempt, and the delay before the next
)

var statusOfRun = map[runs.State]string{
	runs.Waiting: "WAITING_FOR_RUNNER", runs.Running: statusRunning, runs.Stopping: "SHUTTING_DOWN",
	runs.Succeeded: statusFinished, runs.Failed: statusFailed, runs.TimedOut: statusTimedOut, runs.Stopped: statusCanceled,
}

var alarmFields = map[string]string{statusFinished: "onSuccess", statusFailed: "onFail", statusTimedOut: "onFail", statusCascadeFailed: "onFail"}

func (p *pipeline) runID(e *execution, in *instance) string {
	return p.derivedID(e.id(in), "run", in.Reruns)
}

// advance moves an unfinished instance to its next status, if it has reached one.
func (x *pass) advance(ctx context.Context, e *execution, in *instance) error {
	switch r, err := x.scheduler.Get(ctx, x.group(), x.runID(e, in)); {
	case err == nil:
		return x.follow(ctx, e, in, r)
	case stream.CodeOf(err) != stream.CodeNotFound:
		return err
	case in.Requested != "":
		return x.end(ctx, e, in, in.Requested, "")
	case in.Status == statusRunning:
		return x.end(ctx, e, in, statusFailed, "the result of the run is no longer stored")
	case !slices.Contains(x.graph.Activities, in.Activity):
		return x.end(ctx, e, in, statusCanceled, "the activity is no longer in the definition")
	}
	failed, waiting := "", false
	for _, other := range e.Instances {
		switch {
		case !slices.Contains(x.graph.DependsOn[in.Activity], other.Activity), other.Status == statusFinished:
		case other.unfinished() || other.Resume:
			waiting = true
		default:
			failed = other.Activity
		}
	}
	if waiting && failed == "" {
		return nil
	}
	switch step, err := x.graph.Step(in.Activity, e.startFields(in)); {
	case err != nil:
		return x.end(ctx, e, in, statusFailed, err.Error())
	case failed == "":
		return x.start(ctx, e, in, step)
	case step.Cascade:
		return x.end(ctx, e, in, statusCascadeFailed, failed+" did not finish")
	}
	return x.end(ctx, e, in, statusBlocked, failed+" did not finish")
}

// preconditionsMet checks an instance's preconditions if that is due, and fails the instance after their timeout.
func (x *pass) preconditionsMet(ctx context.Context, e *execution, in *instance, all []definition.Precondition) (bool, error) {
	id := x.runID(e, in)
	switch next, checked := x.previous.checks[id]; {
	case len(all) == 0:
		return true, nil
	case checked && (x.previous.behind || x.env.Now().Before(next)):
		x.checks[id] = next
		x.wakeAt(time.Unix(max(next.Unix(), x.now.Unix()+1), 0))
		return false, nil
	case x.checking >= checkBudget:
		x.behind = true
		x.wakeAt(x.now.Add(time.Second))
		return false, nil
	}
	limited, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for _, p := range all {
		began := time.Now()
		err := x.executor.Check(limited, x.Realm, x.active.rights(p.Role), p)
		if x.checking += time.Since(began); err == nil {
			continue
		}
		in.Ready = cmp.Or(in.Ready, x.now)
		in.setReason("the precondition " + p.ID + " is not met: " + definition.Message(err))
		if deadline := in.Ready.Add(p.Timeout); x.now.Before(deadline) {
			x.checks[id] = earliest(deadline, x.now.Add(p.Every))
			x.wakeAt(x.checks[id])
			return false, nil
		}
		return false, x.end(ctx, e, in, statusFailed, in.Reason)
	}
	return true, nil
}

// start submits the run of an instance once its preconditions are met.
func (x *pass) start(ctx context.Context, e *execution, in *instance, step definition.Step) error {
	if met, err := x.preconditionsMet(ctx, e, in, step.Preconditions); !met {
		return err
	}
	r := &runs.Run{ID: x.runID(e, in), Retries: step.Retries, RetryDelay: step.RetryDelay, Timeout: step.Timeout}
	in.Status, in.Reason, in.Ready, x.runIDs = statusRunning, "", time.Time{}, append(x.runIDs, r.ID)
	return x.submit(ctx, r, activity.Spec{
		Task: step.Task, Checksum: x.active.Pins[step.ScriptURI.String()], Component: in.Activity, Instance: e.id(in), EarlierAttempts: in.Attempts,
		FileName: x.derivedID(e.id(in), "file", 0), CommitID: x.derivedID(e.id(in), "commit", in.Successes),
	})
}

func (x *pass) submit(ctx context.Context, r *runs.Run, spec activity.Spec) (err error) {
	r.Group, r.Needs, r.RetryTimeouts, spec.Rights = x.group(), spec.Type, true, x.active.rights(spec.Task.Role)
	if r.Spec, err = json.Marshal(spec); err != nil {
		return err
	}
	return x.scheduler.Submit(ctx, r, func(txn *kv.Txn) error {
		if row, err := x.env.KV.Get(ctx, runs.Partition, x.key(rowProgress)); err != nil || row.Revision != x.revision {
			return cmp.Or(err, errStale)
		}
		txn.If = append(txn.If, x.unchanged())
		return nil
	})
}

// follow copies the outcome of an instance's run, or waits for it.
func (x *pass) follow(ctx context.Context, e *execution, in *instance, r *runs.Run) error {
	last := r.Last()
	if !last.State.Ended() {
		if in.Status, x.runIDs = statusRunning, append(x.runIDs, r.ID); in.Requested != "" {
			return x.scheduler.Stop(ctx, r.Group, r.ID)
		}
		return nil
	}
	if in.Attempts += len(r.Attempts); last.State == runs.Succeeded {
		in.Successes, in.Requested, in.Resume = in.Successes+1, "", false
	}
	return x.end(ctx, e, in, cmp.Or(in.Requested, statusOfRun[last.State]), last.Error)
}

// end gives an instance its final status, and submits its alarms.
func (x *pass) end(ctx context.Context, e *execution, in *instance, status, reason string) error {
	in.Status, in.Requested, in.Ended = status, "", x.now
	in.setReason(reason)
	x.wakeAt(x.now) // after a change of the definition, an earlier instance may depend on this one
	if status == statusFailed {
		x.scheduler.CountFailure(runKind)
	}
	if alarmFields[status] == "" || !slices.Contains(x.graph.Activities, in.Activity) {
		return nil
	}
	alarms, err := x.graph.Alarms(in.Activity, alarmFields[status], e.allFields(in))
	if err != nil {
		in.setReason("cannot send an alarm (" + err.Error() + ") " + reason)
		x.scheduler.CountFailure(runKind)
		return nil
	}
	for i, alarm := range alarms {
		r := &runs.Run{ID: x.derivedID(e.id(in), alarmFields[status]+strconv.Itoa(i), in.Reruns), Retries: alarmRetries, RetryDelay: alarmPause, Timeout: alarmPause}
		if err := x.submit(ctx, r, activity.Spec{Task: alarm}); err != nil {
			return err
		}
	}
	return nil
}
