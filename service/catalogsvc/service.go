// Package catalogsvc is the catalog as a service of a node: the Glue API and the gRPC SchemaService,
// over documents in the metadata group and rows in the key-value store.
package catalogsvc

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/runnel-io/runnel/api/awsapi/glue"
	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lake/crawler"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/icebergtable"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/lake"
)

// Service implements service.Service.
type Service struct {
	Catalog  *catalog.Catalog // for other services
	Crawlers *crawler.Store   // the crawler service sets its Runner
	Lake     *lake.Lake       // if set before Register, CreateTable can write the metadata of an Iceberg table
	Taggable *glue.Taggables  // the jobs service fills it
	env      *service.Env
}

// New returns the service.
func New(env *service.Env) *Service {
	store := documents{env.Broker}
	return &Service{
		Catalog: catalog.New(catalog.Config{
			Store: store, Rows: rows{env.KV, env.Broker.Cluster(), env.Now}, Now: env.Now, NewID: rand.Text,
			RequireFormat: func(ctx context.Context, feature string) error {
				return formatgate.Require(ctx, env.Broker.Cluster(), feature)
			},
		}),
		Crawlers: &crawler.Store{Documents: store, Now: env.Now, Strict: env.Strict}, Taggable: &glue.Taggables{}, env: env,
	}
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	var create glue.CreateIceberg
	if s.Lake != nil {
		create = s.createIceberg
	}
	r.AWS(glue.ServiceWithIceberg(s.Catalog, s.Crawlers, create, s.Taggable))
	grpcapi.RegisterSchemas(r.GRPC(grpcapi.SchemaRules(s.env.Home)), s.Catalog, s.env.Home)
	space{s.env.Broker}.register(r)
	return nil
}

func (s *Service) createIceberg(ctx context.Context, caller *auth.Caller, t *catalog.TableInput, publish func() error) error {
	owner := caller.AsOwner()
	view := s.Lake.For(owner.Account, func(action, resource string) error { return s.env.Guard.Authorize(&owner, action, resource) })
	defer view.Close()
	return icebergtable.Create(ctx, view, t, nil, publish)
}

const (
	migrateInterval = 5 * time.Second
	sweepInterval   = time.Hour
)

// Run implements service.Service. One node moves partitions from documents to rows, and deletes
// the rows that deleted tables have left.
func (s *Service) Run(ctx context.Context) error {
	owner, c := jobs.Owner{KV: s.env.KV, Service: supervise.Catalog}, s.env.Broker.Cluster()
	migrate := jobs.Task{
		Schedule: jobs.Every(migrateInterval), Logger: s.env.Logger, Warning: "cannot move the catalog's partitions to the key-value store; will retry",
		Run: func(ctx context.Context) error {
			if !owner.OwnsMetadata() || !finalized(c) || len(c.Metadata().Documents(pagePrefix)) == 0 {
				return nil
			}
			return s.Catalog.Migrate(ctx)
		},
	}
	sweep := jobs.Task{
		Schedule: jobs.Every(sweepInterval), First: time.Minute, Logger: s.env.Logger, Warning: "cannot remove the partitions of deleted tables; will retry",
		Run: func(ctx context.Context) error {
			if !owner.OwnsMetadata() || !s.env.KV.InUse() {
				return nil
			}
			return s.Catalog.Sweep(ctx)
		},
	}
	jobs.Run(ctx, migrate.Repeat, sweep.Repeat)
	return nil
}
