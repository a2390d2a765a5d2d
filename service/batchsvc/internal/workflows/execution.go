package workflows

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lake/crawler"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/batchsvc/internal/gluejobs"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/stream"
)

var crawlStates = map[string]runs.State{
	crawler.Running: runs.Running, crawler.Stopping: runs.Stopping,
	crawler.Completed: runs.Succeeded, crawler.Failed: runs.Failed, crawler.Stopped: runs.Stopped,
}

// execution connects a step with its job run or crawl. All its effects are idempotent.
type execution struct {
	*Service
	run     *run
	trigger *trigger
	action  action
	step    *step

	uncounted bool // the step has just failed, and the scheduler does not know that
}

// sync starts or stops the step as the run requires, and updates its state.
func (e *execution) sync(ctx context.Context) error {
	if e.step.State.Ended() {
		return nil
	}
	observe, start := e.observeJob, e.startJob
	if e.action.Kind == kindCrawler {
		observe, start = e.observeCrawl, e.startCrawl
	}
	// Looking first also finds what a previous owner started but did not record.
	switch err := observe(ctx); {
	case !isNotFound(err):
		return err
	case e.step.State != "":
		e.end(runs.Failed, "The "+e.action.Kind+" or its run was deleted before the result was read.")
		return nil
	case e.run.Status == stopping:
		e.end(runs.Stopped, "")
		return nil
	}
	err := start(ctx)
	if refused(err) {
		e.end(runs.Failed, e.refusal(err))
		return nil
	}
	return cmp.Or(err, observe(ctx))
}

func (e *execution) set(state runs.State, message string, startedMs, endedMs int64) {
	if !state.Ended() {
		endedMs = 0
	}
	*e.step = step{ID: e.step.ID, State: state, Error: fmt.Sprintf("%.*s", maxErrorLength, message), StartedMs: startedMs, EndedMs: endedMs}
}

// end ends a step that has no job run or crawl.
func (e *execution) end(state runs.State, message string) {
	nowMs := e.env.Now().UnixMilli()
	e.set(state, message, cmp.Or(e.step.StartedMs, nowMs), nowMs)
	e.uncounted = state.Failure()
}

// refused reports whether an error fails a step. After any other error the start is repeated.
func refused(err error) bool {
	_, busy := errors.AsType[*crawler.StateError](err)
	return busy || err != nil && gluejobs.Refused(err)
}

func (e *execution) refusal(err error) string {
	message := awsapi.ErrorOf(err).Message
	if busy, ok := errors.AsType[*crawler.StateError](err); ok {
		message = busy.Message
	}
	return "Trigger " + e.trigger.Name + " could not start it. " + message
}

func (e *execution) observeJob(ctx context.Context) error {
	group := gluejobs.Group(e.run.Realm, e.action.Name)
	if e.run.Status == stopping {
		if err := e.scheduler.Stop(ctx, group, e.step.ID); err != nil {
			return err
		}
	}
	r, err := e.scheduler.Get(ctx, group, e.step.ID)
	if err == nil {
		e.set(r.Last().State, r.Last().Error, r.Attempts[0].QueuedMs, r.Last().EndedMs)
	}
	return err
}

// startJob records a refusal as a failed run of the job, where users look for it. So does startCrawl.
func (e *execution) startJob(ctx context.Context) error {
	start := gluejobs.Start{
		Job: e.action.Name, RunID: e.step.ID, Arguments: e.action.Arguments, Trigger: e.trigger.Name,
		TimeoutMinutes: e.action.TimeoutMinutes, NotifyDelayMinutes: e.action.NotifyDelayMinutes,
	}
	if e.run.Workflow != "" {
		start.Workflow, start.WorkflowRunID = e.run.Workflow, e.run.ID
	}
	for n, s := range e.run.Triggers.steps {
		if n.Kind == kindJob && slices.Contains(e.trigger.Conditions, condition{n, s.State}) {
			start.Predecessors = append(start.Predecessors, gluejobs.Predecessor{JobName: n.Name, RunID: s.ID})
		}
	}
	guard := func(txn *kv.Txn) error { return e.checkWanted(ctx, txn) }
	err := e.authorizeOwner(e.run.Realm, e.trigger, e.action.node)
	if err == nil {
		err = e.jobs.Start(ctx, e.run.Realm, start, guard)
	}
	if !refused(err) {
		return err
	}
	return e.jobs.RecordRefusal(ctx, e.run.Realm, start, e.refusal(err), guard)
}

// checkWanted keeps a step from starting after its run was stopped or deleted, or another owner has ended it.
func (e *execution) checkWanted(ctx context.Context, txn *kv.Txn) error {
	stored, err := e.loadRun(ctx, txn, e.run.Realm, e.run.Workflow, e.run.ID)
	if err == nil && (stored.Status != running || !slices.Contains(stored.Triggers.find(e.trigger.Name).Steps, *e.step)) {
		return stream.Errorf(stream.CodeUnavailable, "the workflow run has changed")
	}
	return err
}

func (e *execution) crawlerID() crawler.ID {
	return crawler.ID{Realm: e.run.Realm, Name: e.action.Name}
}

func (e *execution) observeCrawl(ctx context.Context) error {
	c, err := e.crawlers.Get(ctx, e.crawlerID())
	if err != nil {
		return err
	}
	crawl := c.CrawlOf(e.step.ID)
	if crawl == nil {
		return stream.Errorf(stream.CodeNotFound, "the step has no crawl")
	}
	e.set(crawlStates[crawl.State], crawl.Message, crawl.StartMs, crawl.EndMs)
	e.uncounted = e.step.State.Failure()
	if e.run.Status == stopping && crawl.State == crawler.Running {
		if err := e.crawlers.StopCrawl(ctx, c.ID(), crawl.ID); !refused(err) { // refused if it has just ended
			return err
		}
	}
	return nil
}

func (e *execution) startCrawl(ctx context.Context) error {
	if err := e.checkWanted(ctx, nil); err != nil {
		return err
	}
	err := e.authorizeOwner(e.run.Realm, e.trigger, e.action.node)
	if c := e.env.Broker.Cluster(); err == nil && !c.Supervisor().Service(supervise.Crawlers).Enabled() {
		err = invalid("Node %s runs workflows but not crawlers. Add crawlers to its --services.", c.NodeID())
	}
	if err == nil {
		err = e.crawlers.StartStep(ctx, e.crawlerID(), e.step.ID)
	}
	if !refused(err) {
		return err
	}
	return e.crawlers.FailStep(ctx, e.crawlerID(), e.step.ID, e.refusal(err))
}
