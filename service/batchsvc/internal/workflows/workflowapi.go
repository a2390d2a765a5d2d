package workflows

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/resource"
)

const workflowsPerPage = 25

func (s *Service) workflowOperations() []awsapi.Operation {
	one := named(kindWorkflow)
	return []awsapi.Operation{
		{
			Name: "CreateWorkflow", Input: createWorkflowInput, Resource: one, Handle: s.createWorkflow,
			Errors: []string{codeExists, codeLimitExceeded}, Doc: "Creates a workflow, which triggers can then name.",
		},
		{
			Name: "UpdateWorkflow", Input: updateWorkflowInput, Resource: one, Handle: s.updateWorkflow,
			Errors: []string{codeNotFound, codeLimitExceeded}, Doc: "Replaces a workflow's settings. Omitted ones are removed.",
		},
		{
			Name: "DeleteWorkflow", Input: deleteWorkflowInput, Resource: one, Handle: s.deleteWorkflow,
			Doc: "Deletes a workflow with its triggers and runs. Jobs and crawls that have started continue.",
		},
		{
			Name: "GetWorkflow", Input: getWorkflowInput, Resource: one, Handle: s.getWorkflow,
			Errors: []string{codeNotFound}, Doc: "Returns a workflow and its last run.",
		},
		{
			Name: "BatchGetWorkflows", Input: batchGetWorkflowsInput, Resource: firstOf(kindWorkflow, "Names"), Handle: s.batchGetWorkflows,
			Doc: "Returns workflows by name.",
		},
		{Name: "ListWorkflows", Input: listWorkflowsInput, Resource: awsapi.WholeAccount, Handle: s.listWorkflows, Doc: "Lists the names of workflows."},
	}
}

func (s *Service) readWorkflow(r *awsapi.Request, w *workflow) (err error) {
	w.Description, w.MaxConcurrent, w.ModifiedMs = r.Text("Description"), r.Int("MaxConcurrentRuns", 0), s.env.Now().UnixMilli()
	if r.Has("MaxConcurrentRuns") && (w.MaxConcurrent < 1 || w.MaxConcurrent > maxConcurrentRuns) {
		return invalid("MaxConcurrentRuns must be from 1 to %d.", maxConcurrentRuns)
	}
	w.Properties, err = mergeProperties(nil, shapes.TextMap(r.Get("DefaultRunProperties")))
	return err
}

func (s *Service) createWorkflow(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	tags, err := readTags(r, kindWorkflow)
	w := &workflow{Name: r.Text("Name"), Tags: tags, CreatedMs: s.env.Now().UnixMilli()}
	if err = cmp.Or(err, s.readWorkflow(r, w)); err != nil {
		return nil, err
	}
	if err = formatgate.Require(ctx, s.env.Broker.Cluster(), "a Glue workflow"); err == nil {
		_, err = s.workflows.Create(ctx, r.Caller.Realm, w.Name, w)
	}
	return echoName(r, err)
}

func (s *Service) updateWorkflow(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	_, err := s.workflows.Update(ctx, r.Caller.Realm, r.Text("Name"), func(w *workflow) error { return s.readWorkflow(r, w) })
	return echoName(r, err)
}

func (s *Service) deleteWorkflow(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	of := r.Caller.Realm
	_, err := s.workflows.Change(ctx, of, r.Text("Name"), func(w *workflow, txn *kv.Txn) (_ *workflow, err error) {
		if w == nil {
			return nil, nil
		}
		for _, t := range w.Triggers {
			err = cmp.Or(err, r.Authorize("glue:DeleteTrigger", arn(of, kindTrigger, t.Name)), s.forgetTrigger(ctx, txn, of, t))
		}
		for _, id := range w.Active {
			err = cmp.Or(err, s.deleteTask(ctx, txn, &task{Realm: of, Workflow: w.Name, Run: id}))
		}
		for _, id := range w.runIDs() {
			txn.Delete = append(txn.Delete, runKey(of, id))
		}
		return nil, err
	})
	return echoName(r, err)
}

func (s *Service) getWorkflow(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	reply, err := s.describer(r).workflow(ctx, r.Text("Name"))
	return member("Workflow", reply), err
}

func (s *Service) batchGetWorkflows(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	d := s.describer(r)
	found, missing, err := batch(r, "glue:BatchGetWorkflows", kindWorkflow, "Names", func(name string) (shape.Reply, error) {
		return d.workflow(ctx, name)
	})
	return func(o shape.Out) {
		writeAll(o, "Workflows", found)
		o.Texts("MissingWorkflows", missing...)
	}, err
}

func (s *Service) listWorkflows(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	page, next, err := s.workflows.List(ctx, r.Caller.Realm, resource.Page{After: r.Text("NextToken"), Limit: int(r.Int("MaxResults", workflowsPerPage))})
	return func(o shape.Out) {
		o.Texts("Workflows", lists.Map(page, func(w *workflow) string { return w.Name })...)
		shapes.WriteText(o, "NextToken", next)
	}, err
}
