// Package sqlsvc runs streaming SQL applications, and serves the Kinesis Data Analytics API.
// See docs/sql/overview.md.
package sqlsvc

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/bucketsvc"
	"github.com/runnel-io/runnel/service/deliverysvc"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/analytics"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/manager"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/runner"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
)

// Service is the SQL service of one node.
type Service struct {
	env     *service.Env
	manager *manager.Manager
	runner  *runner.Runner
}

// New returns the SQL service. Applications call the functions of delivery, and load reference
// tables from buckets.
func New(env *service.Env, delivery *deliverysvc.Service, buckets *bucketsvc.Service) *Service {
	m := &manager.Manager{
		Env:       source.Env{Broker: env.Broker, Home: env.Home, Strict: env.Strict, Functions: delivery.Functions(), OpenObject: buckets.OpenObject, Now: env.Now},
		Apps:      app.NewStore(env.KV),
		ClusterID: func() string { return fmt.Sprintf("%x", env.Broker.Cluster().Metadata().Cluster()) },
	}
	r := runner.New(runner.Config{Source: m.Env, KV: env.KV, Apps: m.Apps, ClusterID: m.ClusterID, Logger: env.Logger.With("part", "sql")})
	return &Service{env: env, manager: m, runner: r}
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	r.AWS(analytics.V1(s.manager))
	r.AWS(analytics.V2(s.manager))
	s.registerGRPC(r)
	return r.Metrics().Register(s.runner.Collector())
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error {
	s.runner.Run(ctx)
	return nil
}
