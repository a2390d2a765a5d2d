// Package sqlsvc runs streaming SQL applications, and serves the Kinesis Data Analytics API.
// See docs/services/sql/overview.md.
package sqlsvc

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/bucketsvc"
	"github.com/runnel-io/runnel/service/deliverysvc"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/rolebind"
	"github.com/runnel-io/runnel/service/metricsvc"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/analytics"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/runner"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/standby"
)

// Config configures the service. All nodes of a cluster should have the same.
type Config struct {
	// StateLimit is the bytes of state at which an application stops. By default, and at most, it
	// is the budget for all applications on the node: a third of the heap's limit.
	StateLimit int64
}

// Service is the SQL service of one node.
type Service struct {
	env     *service.Env
	manager *control.Manager
	runner  *runner.Runner
	usage   *usageReporter
}

// New returns the SQL service. Applications call the functions of delivery, and load reference
// tables from buckets.
func New(env *service.Env, cfg Config, delivery *deliverysvc.Service, buckets *bucketsvc.Service, metrics *metricsvc.Recorder) *Service {
	m := &control.Manager{
		Env:       source.Env{Broker: env.Broker, Home: env.Home, Strict: env.Strict, FunctionsOf: delivery.FunctionsOf, OpenObject: buckets.OpenObject, Now: env.Now},
		Apps:      app.NewStore(env),
		Memory:    env.Memory,
		ClusterID: func() string { return fmt.Sprintf("%x", env.Broker.Cluster().Metadata().Cluster()) },
		Actor:     func(a *app.Application) rolebind.Actor { return actor(env, a) },
		Bind: func(ctx context.Context, by *auth.Caller, c rolebind.Change) (rolebind.Bound, error) {
			return rolebind.BindOrWarn(ctx, env, by, c)
		},
	}
	usage := &usageReporter{home: env.Home, record: metrics.ApplicationFlow, reported: map[counterSet]runner.Activity{}}
	r := runner.New(runner.Config{
		Source: m.Env, KV: env.KV, Keys: env.Keys, Apps: m.Apps, ClusterID: m.ClusterID, OnEnd: usage.end, Logger: env.Logger.With("part", "sql"),
		StateLimit: cfg.StateLimit, Plan: env.Memory, OnCall: usage.called, Logs: env.Logs,
		FormatVersion: func() uint32 { return env.Broker.Cluster().Topology().Version },
		Authorize: func(a *app.Application, rights []rolebind.Right) error {
			return actor(env, a).Check(rights...)
		},
	})
	return &Service{env: env, manager: m, runner: r, usage: usage}
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	s.addFlows()
	s.env.Mirrored.Add("SQL application", standby.New(s.env, s.manager, s.runner))
	r.AWS(analytics.V1(s.manager))
	r.AWS(analytics.V2(s.manager))
	s.registerGRPC(r)
	s.registerHealth(r)
	s.env.Unkept.AddLister(s.listMissingRoles)
	for _, c := range s.runner.Collectors() {
		if err := r.Metrics().Register(c); err != nil {
			return err
		}
	}
	return nil
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error {
	report := jobs.Task{Schedule: jobs.Every(usageInterval), Run: func(context.Context) error {
		s.usage.reportAll(s.runner.Local)
		return nil
	}}
	jobs.Run(ctx, s.runner.Run, report.Repeat)
	return nil
}

// listMissingRoles is an unkept.Lister.
func (s *Service) listMissingRoles(ctx context.Context) (all []unkept.Case, err error) {
	if !s.env.Strict {
		return nil, nil
	}
	err = s.manager.Apps.Visit(ctx, func(a *app.Application) error {
		all = append(all, actor(s.env, a).Missing(a.NamedRoles())...)
		return nil
	})
	return all, err
}

func actor(env *service.Env, a *app.Application) rolebind.Actor {
	return rolebind.Actor{Env: env, Realm: a.Realm, Service: app.ServicePrincipal, SourceARN: a.ARN(), Bound: a.Roles}
}
