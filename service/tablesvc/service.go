// Package tablesvc serves tables through the DynamoDB API, and sends their changes to streams.
// See docs/services/tables/overview.md.
package tablesvc

import (
	"context"

	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/tablesvc/internal/dynamodb"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
)

// Service is the table service of one node.
type Service struct {
	env    *service.Env
	tables *store.Store
}

// New returns the table service.
func New(env *service.Env) *Service {
	s := &Service{env: env, tables: store.New(store.Config{
		KV: env.KV, Regions: env.Broker.CheckRegion, DescribeStream: env.Broker.DescribeStream, Home: env.Home, Memory: env.Memory, Now: env.Now, Logger: env.Logger,
		Keys: env.Keys, Unkept: env.Unkept, RequireVersion: env.Broker.Cluster().RequireVersion,
	})}
	env.KeyUses.Add("dynamodb", s.tables.KeyUses())
	return s
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	r.AWS(dynamodb.Service(s.tables))
	s.registerGRPC(r)
	s.env.Unkept.AddLister(s.tables.ListUnkept)
	s.env.Broker.Cluster().Health().Add(s.conditions)
	s.env.Broker.Caps().AddReaders(s.leaseReaders)
	return registerMetrics(r.Metrics(), s.tables)
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error {
	s.tables.Run(ctx)
	return nil
}
