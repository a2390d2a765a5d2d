// Package workflows serves Glue's triggers and workflows.
//
// A workflow's row holds its triggers, so that one conditional write keeps the graph free of cycles. The
// triggers outside workflows form a workflow without a name. A run copies the triggers, and stores each
// step before it starts the step's job or crawl. docs/internals/formats/workflows.md describes the rows.
package workflows

//go:generate go run github.com/runnel-io/runnel/api/awsapi/shapes/shapegen glue CreateTrigger GetTrigger GetTriggers ListTriggers BatchGetTriggers UpdateTrigger DeleteTrigger StartTrigger StopTrigger CreateWorkflow GetWorkflow ListWorkflows BatchGetWorkflows UpdateWorkflow DeleteWorkflow StartWorkflowRun GetWorkflowRun GetWorkflowRuns StopWorkflowRun ResumeWorkflowRun GetWorkflowRunProperties PutWorkflowRunProperties -EventBatchingCondition -SecurityConfiguration

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/lake/crawler"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/batchsvc/internal/gluejobs"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxWorkflows      = 100 // of an account in a region
	maxConcurrentRuns = 250 // of a workflow
	maxScheduleBytes  = 256
	keptRuns          = 100
	keptRunBytes      = 4 << 20

	// These limits together keep a run within one row.
	maxDefinitionBytes = 256 << 10 // a workflow with its triggers
	maxPropertyBytes   = 64 << 10
	maxActions         = 250
	maxErrorLength     = 400 // of a step, in characters
)

const (
	codeConcurrentRuns = "ConcurrentRunsExceededException"
	codeIllegalState   = "IllegalWorkflowStateException"
	codeExists         = "AlreadyExistsException"
	codeLimitExceeded  = "ResourceNumberLimitExceededException"
	codeNotFound       = "EntityNotFoundException"
)

// Service stores triggers and workflows, and drives their runs.
type Service struct {
	env       *service.Env
	scheduler *runs.Scheduler
	jobs      *gluejobs.Service
	crawlers  *crawler.Store

	rows               kvdoc.Partition
	workflows, unnamed resource.Collection[workflow]
	tasks              resource.Collection[task]

	awaited map[string]states // by workflow run; only reconcile uses it
}

// New returns the service, and adds its driver to the scheduler.
func New(env *service.Env, scheduler *runs.Scheduler, jobs *gluejobs.Service, crawlers *crawler.Store) *Service {
	s := &Service{
		env: env, scheduler: scheduler, jobs: jobs, crawlers: crawlers, rows: kvdoc.Partition{Store: env.KV, Name: runs.Partition},
		workflows: resource.New(env, workflowRows), unnamed: resource.New(env, unnamedRows), tasks: resource.New(env, taskRows),
	}
	hold.Register(env, s.tasks)
	crawlers.StepEnded = scheduler.Wake
	scheduler.Drive(runs.Driver{Name: "workflows", Reconcile: s.reconcile, Watch: func(ctx context.Context, changed func()) {
		s.tasks.Watch(ctx, func([]*task) { changed() })
	}})
	return s
}

// Operations returns the service's part of the Glue API.
func (s *Service) Operations() []awsapi.Operation {
	return slices.Concat(s.triggerOperations(), s.workflowOperations(), s.runOperations())
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

func isNotFound(err error) bool { return stream.CodeOf(err) == stream.CodeNotFound }

func named(kind string) func(*awsapi.Request) (string, error) {
	return func(r *awsapi.Request) (string, error) { return arn(r.Caller.Realm, kind, r.Text("Name")), nil }
}

// firstOf is the resource of a batch, whose handler authorizes the other names.
func firstOf(kind, member string) func(*awsapi.Request) (string, error) {
	return func(r *awsapi.Request) (string, error) {
		return arn(r.Caller.Realm, kind, append(shapes.Texts(r.Get(member)), "*")[0]), nil
	}
}

func echoName(r *awsapi.Request, err error) (shape.Reply, error) {
	name := r.Text("Name")
	return func(o shape.Out) { o.Text("Name", name) }, err
}

// batch authorizes and describes each distinct name in a member of the request.
func batch(r *awsapi.Request, action, kind, member string, describe func(name string) (shape.Reply, error)) (found []shape.Reply, missing []string, _ error) {
	names := shapes.Texts(r.Get(member))
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			continue
		}
		if err := r.Authorize(action, arn(r.Caller.Realm, kind, name)); err != nil {
			return nil, nil, err
		}
		switch reply, err := describe(name); {
		case isNotFound(err):
			missing = append(missing, name)
		case err != nil:
			return nil, nil, err
		default:
			found = append(found, reply)
		}
	}
	return found, missing, nil
}
