// Package batchsvc is the service "jobs": Glue's jobs, triggers and workflows, and Data Pipeline, all on the
// scheduler in package runs. See docs/services/jobs/overview.md.
package batchsvc

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/glue"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/lake/warehouses"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline"
	"github.com/runnel-io/runnel/service/batchsvc/internal/gluejobs"
	"github.com/runnel-io/runnel/service/batchsvc/internal/launch"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/service/batchsvc/internal/workflows"
	"github.com/runnel-io/runnel/service/catalogsvc"
)

// Launch says how the node runs programs.
type Launch = launch.Config

// Deps is what the service uses of the node and its other services.
type Deps struct {
	Launch     Launch
	Catalog    *catalogsvc.Service
	Warehouses warehouses.List
}

// Service implements service.Service.
type Service struct {
	scheduler *runs.Scheduler
	apis      []awsapi.Service
	load      awsapi.Operation
}

// New returns the service.
func New(env *service.Env, deps Deps) *Service {
	scheduler, launcher := runs.New(env), launch.New(env, deps.Launch)
	connections := gluejobs.NewConnections(env, deps.Launch.Lake, deps.Warehouses)
	jobs := gluejobs.New(env, scheduler, launcher, connections)
	deps.Catalog.Taggable.Job = jobs.Taggable()
	flows := workflows.New(env, scheduler, jobs, deps.Catalog.Crawlers)
	deps.Catalog.Taggable.Trigger, deps.Catalog.Taggable.Workflow = flows.TriggerTags(), flows.WorkflowTags()
	operations := append(jobs.Operations(), flows.Operations()...)
	pipelines := datapipeline.New(env, scheduler, launcher, deps.Launch.Lake, deps.Warehouses)

	apis := []awsapi.Service{glue.ServiceOf(operations), pipelines.API()}
	return &Service{scheduler, apis, connections.Route()}
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	for _, api := range s.apis {
		r.AWS(api)
	}
	r.HTTP(s.load)
	return s.scheduler.RegisterMetrics(r.Metrics())
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error {
	s.scheduler.Run(ctx)
	return nil
}

// PausedByRestore lists what a restore has paused in a data directory.
func PausedByRestore(read func(kv.Partition) ([]kv.Item, error), cluster string) (all []health.Paused, failure error) {
	for _, list := range []func(func(kv.Partition) ([]kv.Item, error), string) ([]health.Paused, error){
		runs.PausedByRestore,
		workflows.PausedByRestore,
		datapipeline.PausedByRestore,
	} {
		some, err := list(read, cluster)
		all, failure = append(all, some...), errors.Join(failure, err)
	}
	return all, failure
}
