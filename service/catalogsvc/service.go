// Package catalogsvc is the catalog as a service of a node: the Glue API and the gRPC SchemaService,
// over documents in the metadata group.
package catalogsvc

import (
	"context"
	"crypto/rand"

	"github.com/runnel-io/runnel/api/awsapi/glue"
	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/domain/crawler"
	"github.com/runnel-io/runnel/service"
)

// Service implements service.Service.
type Service struct {
	Catalog  *catalog.Catalog // for other services
	Crawlers *crawler.Store   // the crawler service sets its Runner
	env      *service.Env
}

// New returns the service.
func New(env *service.Env) *Service {
	store := documents{env.Broker}
	return &Service{
		Catalog:  catalog.New(catalog.Config{Store: store, Now: env.Now, NewID: rand.Text}),
		Crawlers: &crawler.Store{Documents: store, Now: env.Now, Strict: env.Strict}, env: env,
	}
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	r.AWS(glue.ServiceWithCrawlers(s.Catalog, s.Crawlers))
	grpcapi.RegisterSchemas(r.GRPC(grpcapi.SchemaRules(s.env.Home)), s.Catalog, s.env.Home)
	space{s.env.Broker}.register(r)
	return nil
}

// Run implements service.Service. The catalog has no background work.
func (s *Service) Run(context.Context) error { return nil }
