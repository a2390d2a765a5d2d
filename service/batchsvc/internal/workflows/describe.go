package workflows

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/batchsvc/internal/gluejobs"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
)

// maxJobRunBytes bounds the full job runs in one response. Further ones have only what their steps record.
const maxJobRunBytes = 4 << 20

// detailActions are the actions whose Deny hides the details of a node.
var detailActions = map[string][]string{
	kindTrigger: {"glue:GetTrigger"}, kindJob: {"glue:GetJobRun", "glue:GetJobRuns"}, kindCrawler: {"glue:GetCrawler"},
}

// describer loads workflows and runs for one response.
type describer struct {
	*Service
	request     *awsapi.Request
	jobRunBytes int
}

func (s *Service) describer(r *awsapi.Request) *describer { return &describer{Service: s, request: r} }

func writeAll(o shape.Out, name string, items []shape.Reply) {
	shapes.WriteList(o, name, items, func(o shape.Out, write shape.Reply) { write(o) })
}

// member returns a writer of one member that is a structure.
func member(name string, members shape.Reply) shape.Reply {
	return func(o shape.Out) { o.Struct(name, members) }
}

func writeNothing(shape.Out) {}

func writeProgress(o shape.Out, startedMs, endedMs int64, message string) {
	o.Time("StartedOn", startedMs)
	if endedMs != 0 {
		o.Time("CompletedOn", endedMs)
	}
	shapes.WriteText(o, "ErrorMessage", message)
}

func (d *describer) workflow(ctx context.Context, name string) (shape.Reply, error) {
	w, err := d.workflows.Get(ctx, d.request.Caller.Realm, name)
	if err != nil {
		return nil, err
	}
	var lastRun shape.Reply
	if ids := w.runIDs(); len(ids) > 0 {
		if lastRun, err = d.run(ctx, name, ids[0]); err != nil && !isNotFound(err) {
			return nil, err
		}
	}
	writeGraph, err := d.graph(ctx, w.Triggers)
	return func(o shape.Out) {
		o.Text("Name", w.Name)
		shapes.WriteText(o, "Description", w.Description)
		shapes.WriteMap(o, "DefaultRunProperties", w.Properties)
		o.Time("CreatedOn", w.CreatedMs)
		o.Time("LastModifiedOn", w.ModifiedMs)
		if w.MaxConcurrent > 0 {
			o.Int("MaxConcurrentRuns", w.MaxConcurrent)
		}
		if lastRun != nil {
			o.Struct("LastRun", lastRun)
		}
		writeGraph(o)
	}, err
}

func (d *describer) run(ctx context.Context, workflow, id string) (shape.Reply, error) {
	r, err := d.loadRun(ctx, nil, d.request.Caller.Realm, workflow, id)
	if err != nil {
		return nil, err
	}
	writeGraph, err := d.graph(ctx, r.Triggers)
	return func(o shape.Out) {
		o.Text("Name", r.Workflow)
		o.Text("WorkflowRunId", r.ID)
		shapes.WriteText(o, "PreviousRunId", r.PreviousID)
		shapes.WriteMap(o, "WorkflowRunProperties", r.Properties)
		o.Text("Status", r.Status)
		writeProgress(o, r.StartedMs, r.EndedMs, r.Error)
		o.Struct("Statistics", r.Triggers.writeStatistics)
		writeGraph(o)
	}, err
}

func (g graph) writeStatistics(o shape.Out) {
	count := map[runs.State]int64{}
	for _, s := range g.steps {
		count[s.State]++
	}
	o.Int("TotalActions", g.actions())
	o.Int("WaitingActions", count[""]+count[runs.Waiting])
	o.Int("RunningActions", count[runs.Running]+count[runs.Stopping])
	o.Int("SucceededActions", count[runs.Succeeded])
	o.Int("FailedActions", count[runs.Failed])
	o.Int("TimeoutActions", count[runs.TimedOut])
	o.Int("StoppedActions", count[runs.Stopped])
	o.Int("ErroredActions", 0)
}

// graph returns a writer of the member Graph, if the request asks for it.
func (d *describer) graph(ctx context.Context, g graph) (shape.Reply, error) {
	if !d.request.Bool("IncludeGraph") {
		return writeNothing, nil
	}
	all, successors := g.edges()
	var nodes, edges []shape.Reply
	for _, n := range all {
		writeDetails, err := d.details(ctx, g, n)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, func(o shape.Out) {
			o.Text("Type", strings.ToUpper(n.Kind))
			o.Text("Name", n.Name)
			o.Text("UniqueId", n.id())
			writeDetails(o)
		})
		for _, to := range successors[n] {
			edges = append(edges, func(o shape.Out) {
				o.Text("SourceId", n.id())
				o.Text("DestinationId", to.id())
			})
		}
	}
	return member("Graph", func(o shape.Out) {
		writeAll(o, "Nodes", nodes)
		writeAll(o, "Edges", edges)
	}), nil
}

func (d *describer) details(ctx context.Context, g graph, n node) (shape.Reply, error) {
	if ok, err := visible(d.request, n, detailActions[n.Kind]...); !ok {
		return writeNothing, err
	}
	if n.Kind == kindTrigger {
		return member("TriggerDetails", member("Trigger", g.find(n.Name).write)), nil
	}
	var items []shape.Reply
	for target, s := range g.steps {
		switch {
		case target != n || s.State == "":
		case n.Kind == kindCrawler:
			items = append(items, func(o shape.Out) {
				o.Text("State", crawlState(s.State))
				writeProgress(o, s.StartedMs, s.EndedMs, s.Error)
			})
		default:
			attempts, err := d.jobRuns(ctx, n.Name, s)
			if err != nil {
				return nil, err
			}
			items = append(items, attempts...)
		}
	}
	structure, list := "JobDetails", "JobRuns"
	if n.Kind == kindCrawler {
		structure, list = "CrawlerDetails", "Crawls"
	}
	return member(structure, func(o shape.Out) {
		if len(items) > 0 {
			writeAll(o, list, items)
		}
	}), nil
}

// jobRuns returns the attempts of a step, the latest first, or a summary if the job no longer has them.
func (d *describer) jobRuns(ctx context.Context, job string, s *step) (attempts []shape.Reply, _ error) {
	summary := []shape.Reply{func(o shape.Out) {
		o.Text("Id", s.ID)
		o.Text("JobName", job)
		o.Text("JobRunState", string(s.State))
		writeProgress(o, s.StartedMs, s.EndedMs, s.Error)
	}}
	if d.jobRunBytes > maxJobRunBytes {
		return summary, nil
	}
	r, err := d.scheduler.Get(ctx, gluejobs.Group(d.request.Caller.Realm, job), s.ID)
	if isNotFound(err) {
		return summary, nil
	} else if err != nil {
		return nil, err
	}
	for i := len(r.Attempts) - 1; i >= 0; i-- {
		d.jobRunBytes += len(r.Spec) + len(r.Attempts[i].Error)
		attempts = append(attempts, func(o shape.Out) { gluejobs.WriteRun(o, r, i) })
	}
	return attempts, nil
}
