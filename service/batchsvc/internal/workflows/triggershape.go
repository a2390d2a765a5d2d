package workflows

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/lake/crawler"
	"github.com/runnel-io/runnel/service/batchsvc/internal/gluejobs"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
)

// readTrigger reads the members that CreateTrigger and TriggerUpdate share.
func (s *Service) readTrigger(ctx context.Context, r *awsapi.Request, in shape.Struct) (*trigger, error) {
	if err := gluejobs.RejectUnsupported(r); err != nil {
		return nil, err
	}
	if n := in.Len("Actions"); in.Has("Actions") && (n == 0 || n > maxActions) {
		return nil, invalid("A trigger needs from 1 to %d Actions.", maxActions)
	}
	predicate := in.Inner("Predicate")
	t := &trigger{Description: in.Text("Description"), Schedule: in.Text("Schedule"), Logical: predicate.Text("Logical")}
	if _, err := t.nextTime(s.env.Now()); t.Schedule != "" && err != nil {
		return nil, err
	}
	for _, item := range predicate.List("Conditions") {
		c, err := s.readCondition(ctx, r, item)
		if err != nil {
			return nil, err
		}
		t.Conditions = append(t.Conditions, c)
	}
	for _, item := range in.List("Actions") {
		a, err := s.readAction(ctx, r, item)
		if err != nil {
			return nil, err
		}
		t.Actions = append(t.Actions, a)
	}
	return t, nil
}

// readNode returns the job or crawler of an action or a condition, which must exist.
func (s *Service) readNode(ctx context.Context, r *awsapi.Request, in shape.Struct) (node, error) {
	if in.Has("JobName") == in.Has("CrawlerName") {
		return node{}, invalid("Each %s needs either a JobName or a CrawlerName.", in.Shape.Name)
	}
	if name := in.Text("JobName"); name != "" {
		return node{kindJob, name}, s.jobs.Exists(ctx, r.Caller.Realm, name)
	}
	id := crawler.ID{Realm: r.Caller.Realm, Name: in.Text("CrawlerName")}
	_, err := s.crawlers.Get(ctx, id)
	return node{kindCrawler, id.Name}, err
}

func (s *Service) readCondition(ctx context.Context, r *awsapi.Request, in shape.Struct) (condition, error) {
	n, err := s.readNode(ctx, r, in)
	if err != nil {
		return condition{}, err
	}
	if n.Kind == kindJob {
		if state := runs.State(in.Text("State")); state.Ended() && !in.Has("CrawlState") {
			return condition{n, state}, nil
		}
		return condition{}, invalid("The condition on %s needs the State SUCCEEDED, FAILED, TIMEOUT or STOPPED, and no CrawlState.", n)
	}
	for _, state := range []runs.State{runs.Succeeded, runs.Failed, runs.Stopped} {
		if crawlState(state) == in.Text("CrawlState") && !in.Has("State") {
			return condition{n, state}, nil
		}
	}
	return condition{}, invalid("The condition on %s needs the CrawlState SUCCEEDED, FAILED or CANCELLED, and no State.", n)
}

// crawlState returns Glue's name for the state of a crawler's step.
func crawlState(s runs.State) string {
	switch s {
	case runs.Stopping:
		return "CANCELLING"
	case runs.Stopped:
		return "CANCELLED"
	}
	return string(s)
}

func (s *Service) readAction(ctx context.Context, r *awsapi.Request, in shape.Struct) (a action, err error) {
	a = action{TimeoutMinutes: in.Int("Timeout", 0), NotifyDelayMinutes: in.Inner("NotificationProperty").Int("NotifyDelayAfter", 0)}
	switch a.node, err = s.readNode(ctx, r, in); {
	case err != nil:
	case a.TimeoutMinutes > gluejobs.MaxTimeoutMinutes:
		err = invalid("Timeout must be at most %d minutes.", gluejobs.MaxTimeoutMinutes)
	case a.Kind == kindJob:
		a.Arguments, err = s.jobs.Approve(ctx, &r.Caller, a.Name, shapes.TextMap(in.Get("Arguments")))
	case in.Len("Arguments") > 0 || a.TimeoutMinutes > 0:
		err = invalid("Arguments and Timeout apply only to jobs, not to %s.", a.node)
	}
	return a, err
}

func (t *trigger) write(o shape.Out) {
	o.Text("Name", t.Name)
	o.Text("Type", t.Type)
	o.Text("State", t.State)
	shapes.WriteText(o, "WorkflowName", t.Workflow)
	shapes.WriteText(o, "Description", t.Description)
	shapes.WriteText(o, "Schedule", t.Schedule)
	shapes.WriteList(o, "Actions", t.Actions, writeAction)
	if t.Type == conditional {
		o.Struct("Predicate", func(o shape.Out) {
			shapes.WriteText(o, "Logical", t.Logical)
			shapes.WriteList(o, "Conditions", t.Conditions, writeCondition)
		})
	}
}

func writeAction(o shape.Out, a action) {
	if a.Kind == kindJob {
		o.Text("JobName", a.Name)
	} else {
		o.Text("CrawlerName", a.Name)
	}
	if len(a.Arguments.Values) > 0 {
		shapes.WriteMap(o, "Arguments", a.Arguments.Values)
	}
	if a.TimeoutMinutes > 0 {
		o.Int("Timeout", a.TimeoutMinutes)
	}
	if a.NotifyDelayMinutes > 0 {
		o.Struct("NotificationProperty", func(o shape.Out) { o.Int("NotifyDelayAfter", a.NotifyDelayMinutes) })
	}
}

func writeCondition(o shape.Out, c condition) {
	o.Text("LogicalOperator", "EQUALS")
	if c.Kind == kindJob {
		o.Text("JobName", c.Name)
		o.Text("State", string(c.State))
	} else {
		o.Text("CrawlerName", c.Name)
		o.Text("CrawlState", crawlState(c.State))
	}
}
