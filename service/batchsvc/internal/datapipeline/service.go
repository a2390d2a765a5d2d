// Package datapipeline serves AWS Data Pipeline. It stores pipelines, and submits their activities to package runs when
// they are due. See docs/services/jobs/data-pipeline.md, and docs/internals/formats/pipelines.md for the rows.
package datapipeline

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/internal/lake/warehouses"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/activity"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
	"github.com/runnel-io/runnel/service/batchsvc/internal/launch"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

//go:generate go run github.com/runnel-io/runnel/api/awsapi/shapes/shapegen datapipeline CreatePipeline DeletePipeline ListPipelines DescribePipelines AddTags RemoveTags PutPipelineDefinition ValidatePipelineDefinition GetPipelineDefinition ActivatePipeline DeactivatePipeline SetStatus QueryObjects DescribeObjects EvaluateExpression

const runKind = "pipeline"

// Service is Data Pipeline on one node.
type Service struct {
	env       *service.Env
	scheduler *runs.Scheduler
	launcher  *launch.Launcher
	executor  *activity.Executor
	servers   warehouses.List
	pipelines resource.Collection[pipeline]
	rows      kvdoc.Partition
	waits     map[string]wait // by pipeline; only reconcile uses it
}

// New returns the service, and adds its executor and its driver to the scheduler.
func New(env *service.Env, scheduler *runs.Scheduler, launcher *launch.Launcher, buckets *lake.Lake, servers warehouses.List) *Service {
	s := &Service{
		env: env, scheduler: scheduler, launcher: launcher, executor: activity.New(env, buckets, launcher, servers), servers: servers,
		pipelines: resource.New(env, pipelineDefinition), rows: kvdoc.Partition{Store: env.KV, Name: runs.Partition},
	}
	hold.Register(env, s.pipelines)
	scheduler.Handle(runKind, runs.Executor{Size: activity.Size, Reserve: s.executor.Reserve, Execute: s.executor.Execute})
	scheduler.Drive(runs.Driver{Name: "pipelines", Reconcile: s.reconcile, Watch: func(ctx context.Context, changed func()) {
		s.pipelines.Watch(ctx, func([]*pipeline) { changed() })
	}})
	return s
}

// API returns the operations.
func (s *Service) API() awsapi.Service {
	operations := []awsapi.Operation{
		{Name: "CreatePipeline", Input: createPipelineInput, Resource: awsapi.WholeAccount, Handle: s.create},
		{Name: "ListPipelines", Input: listPipelinesInput, Resource: awsapi.WholeAccount, Handle: s.list},
		{Name: "DescribePipelines", Input: describePipelinesInput, Resource: awsapi.WholeAccount, PerItem: true, Handle: s.describe},
		s.onPipeline("DeletePipeline", deletePipelineInput, s.delete),
		s.onPipeline("AddTags", addTagsInput, s.addTags),
		s.onPipeline("RemoveTags", removeTagsInput, s.removeTags),
		s.onPipeline("PutPipelineDefinition", putPipelineDefinitionInput, s.putDefinition),
		s.onPipeline("ValidatePipelineDefinition", validatePipelineDefinitionInput, s.validateDefinition),
		s.onPipeline("GetPipelineDefinition", getPipelineDefinitionInput, s.getDefinition),
		s.onPipeline("ActivatePipeline", activatePipelineInput, s.activate),
		s.onPipeline("DeactivatePipeline", deactivatePipelineInput, s.deactivate),
		s.onPipeline("SetStatus", setStatusInput, s.setStatus),
		s.onPipeline("QueryObjects", queryObjectsInput, s.queryObjects),
		s.onPipeline("DescribeObjects", describeObjectsInput, s.describeObjects),
		s.onPipeline("EvaluateExpression", evaluateExpressionInput, s.evaluateExpression),
	}
	for i, op := range operations {
		operations[i].Handle = func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			reply, err := op.Handle(ctx, r)
			if isInvalid(err) {
				err = invalid("%s", definition.Message(err))
			}
			return reply, err
		}
	}
	return awsapi.Service{Target: "DataPipeline", SigningName: "datapipeline", Operations: operations}
}

// onPipeline returns an operation on the pipeline that the member pipelineId names.
func (s *Service) onPipeline(name string, input *shape.Shape, handle func(context.Context, *awsapi.Request, *pipeline) (shape.Reply, error)) awsapi.Operation {
	return awsapi.Operation{
		Name: name, Input: input,
		Resource: func(r *awsapi.Request) (string, error) { return pipelineARN(r.Caller.Realm, r.Text("pipelineId")), nil },
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			p, err := s.pipelines.Get(ctx, r.Caller.Realm, r.Text("pipelineId"))
			if err != nil {
				return nil, err
			}
			return handle(ctx, r, p)
		},
	}
}

func invalid(format string, args ...any) error {
	return &awsapi.Error{Code: "InvalidRequestException", Message: fmt.Sprintf(format, args...)}
}

// isInvalid reports whether the error of another package is a fault in the request.
func isInvalid(err error) bool {
	return slices.Contains([]stream.Code{stream.CodeInvalidArgument, stream.CodeValidation, stream.CodeNotFound, stream.CodeLimitExceeded}, stream.CodeOf(err))
}

// now has the precision of the API's times.
func (s *Service) now() time.Time { return s.env.Now().UTC().Truncate(time.Second) }

func (s *Service) resolve(p *pipeline, v *version) *definition.Graph {
	return definition.Resolve(&v.Definition, p.ID, slices.DeleteFunc(slices.Clone(s.servers), func(w warehouses.Server) bool {
		return w.Login == nil || cmp.Or(w.Login.Account, s.env.Home.Account) != p.Realm.Account
	}))
}
