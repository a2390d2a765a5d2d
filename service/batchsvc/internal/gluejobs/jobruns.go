package gluejobs

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/stream"
)

const (
	attemptInfix = "_attempt_"
	maxPageRuns  = 200
	maxPageBytes = 4 << 20

	awaitedNode = `a node that has free memory (--function-memory) and the job's programs ("runnel doctor"). A restored run also needs "runnel cluster resume".`
)

// attemptID returns the ID of an attempt. In Glue, each attempt is a JobRun of its own.
func attemptID(r *runs.Run, attempt int) string {
	if attempt == 0 {
		return r.ID
	}
	return r.ID + attemptInfix + strconv.Itoa(attempt)
}

// findAttempt returns a JobRun of the request's job.
func (s *Service) findAttempt(ctx context.Context, r *awsapi.Request, id string) (_ *runs.Run, attempt int, _ error) {
	runID, _, _ := strings.Cut(id, attemptInfix)
	run, err := s.scheduler.Get(ctx, Group(r.Caller.Realm, r.Text("JobName")), runID)
	if err != nil {
		return nil, 0, err
	}
	for attempt := range run.Attempts {
		if attemptID(run, attempt) == id {
			return run, attempt, nil
		}
	}
	return nil, 0, stream.Errorf(stream.CodeNotFound, "Run %s of %s does not exist.", id, run.Name)
}

// WriteRun writes the members of the JobRun for r.Attempts[attempt].
func WriteRun(o shape.Out, r *runs.Run, attempt int) { writeRun(o, r, attempt, time.Time{}) }

// writeRun counts the ExecutionTime of a running attempt up to now. A reply is written twice, so it cannot read the clock.
func writeRun(o shape.Out, r *runs.Run, attempt int, now time.Time) {
	sp, a := specOf(r), r.Attempts[attempt]
	if attempt > 0 {
		sp.PreviousRunID = attemptID(r, attempt-1)
	}
	if a.State == runs.Waiting {
		detail := "Waiting for earlier runs of the job to end, and then for " + awaitedNode
		if !r.Queue { // clients expect WAITING only if they have asked for queuing
			a.State, detail = "STARTING", "Waiting for "+awaitedNode
		}
		o.Text("StateDetail", detail)
	}
	var executionMs int64
	if a.StartedMs > 0 {
		executionMs = max(0, cmp.Or(a.EndedMs, now.UnixMilli())-a.StartedMs)
		o.Text("StateDetail", "Started on node "+a.Node+".")
	}
	o.Text("Id", attemptID(r, attempt))
	o.Int("Attempt", int64(attempt))
	o.Text("JobName", r.Name)
	o.Text("JobRunState", string(a.State))
	o.Text("LogGroupName", sp.logGroup())
	o.Int("ExecutionTime", (executionMs+500)/1000)
	o.Time("StartedOn", a.QueuedMs)
	o.Time("LastModifiedOn", max(a.QueuedMs, a.StartedMs, a.EndedMs))
	if a.EndedMs > 0 {
		o.Time("CompletedOn", a.EndedMs)
	}
	shapes.WriteText(o, "ErrorMessage", a.Error)
	shapes.WriteText(o, "PreviousRunId", sp.PreviousRunID)
	shapes.WriteText(o, "TriggerName", sp.Trigger)
	shapes.WriteList(o, "PredecessorRuns", sp.Predecessors, func(o shape.Out, p Predecessor) {
		o.Text("JobName", p.JobName)
		o.Text("RunId", p.RunID)
	})
	writeArguments(o, "Arguments", sp.Given)
	sp.write(o)
}

func (s *Service) getJobRun(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	run, attempt, err := s.findAttempt(ctx, r, r.Text("RunId"))
	now := s.env.Now()
	return func(o shape.Out) { o.Struct("JobRun", func(o shape.Out) { writeRun(o, run, attempt, now) }) }, err
}

// getJobRuns pages by a position that later runs and retries do not shift.
func (s *Service) getJobRuns(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	from, err := strconv.ParseInt(cmp.Or(r.Text("NextToken"), strconv.FormatInt(math.MaxInt64, 10)), 10, 64)
	if err != nil {
		return nil, invalid("NextToken is not from GetJobRuns.")
	}
	all, err := s.scheduler.List(ctx, Group(r.Caller.Realm, r.Text("JobName")))
	if err == nil && len(all) == 0 {
		err = s.Exists(ctx, r.Caller.Realm, r.Text("JobName"))
	}
	var page []shape.Reply
	next, bytes, now := "", 0, s.env.Now()
	for _, run := range all {
		for attempt := range slices.Backward(run.Attempts) {
			switch position := run.Number*(maxRetries+1) + int64(attempt); {
			case position > from || next != "":
			case int64(len(page)) == r.Int("MaxResults", maxPageRuns) || bytes > maxPageBytes:
				next = strconv.FormatInt(position, 10)
			default:
				page, bytes = append(page, func(o shape.Out) { writeRun(o, run, attempt, now) }), bytes+len(run.Spec)
			}
		}
	}
	return func(o shape.Out) {
		writeItems(o, "JobRuns", page)
		shapes.WriteText(o, "NextToken", next)
	}, err
}

func writeItems(o shape.Out, member string, items []shape.Reply) {
	shapes.WriteList(o, member, items, func(o shape.Out, item shape.Reply) { item(o) })
}

func (s *Service) batchStopJobRun(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	var stopped, rejected []shape.Reply
	name := r.Text("JobName")
	for _, id := range shapes.Texts(r.Get("JobRunIds")) {
		identify := func(o shape.Out) {
			o.Text("JobName", name)
			o.Text("JobRunId", id)
		}
		reject := func(code, message string) {
			rejected = append(rejected, func(o shape.Out) {
				identify(o)
				o.Struct("ErrorDetail", func(o shape.Out) {
					o.Text("ErrorCode", code)
					o.Text("ErrorMessage", message)
				})
			})
		}
		switch run, _, err := s.findAttempt(ctx, r, id); {
		case stream.CodeOf(err) == stream.CodeNotFound:
			reject(codeNotFound, err.Error())
		case err != nil:
			return nil, err
		case run.Last().State.Ended():
			reject("JobRunCannotBeStoppedException", "The run has already ended.")
		default: // the ID of a failed attempt stops its retry
			if err := s.scheduler.Stop(ctx, run.Group, run.ID); err != nil {
				return nil, err
			}
			stopped = append(stopped, identify)
		}
	}
	return func(o shape.Out) {
		writeItems(o, "SuccessfulSubmissions", stopped)
		writeItems(o, "Errors", rejected)
	}, nil
}
