// Package querysvc runs SQL queries over the tables of the catalog with DuckDB or Trino, and serves the
// Athena API. See docs/services/query/overview.md.
package querysvc

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lake/warehouses"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/bucketsvc"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/internal/warehouse"
	"github.com/runnel-io/runnel/service/querysvc/internal/athena"
	"github.com/runnel-io/runnel/service/querysvc/internal/charts"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/service/querysvc/internal/execution"
	"github.com/runnel-io/runnel/service/querysvc/internal/executor"
	"github.com/runnel-io/runnel/service/querysvc/internal/results"
	"github.com/runnel-io/runnel/service/querysvc/internal/rpc"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino"
	"github.com/runnel-io/runnel/service/querysvc/internal/workgroup"
)

const (
	defaultConcurrency = 2
	defaultTimeout     = 30 * time.Minute
	defaultResultBytes = 1 << 30
	// storeHeadroom is the disk space that queries leave free beyond the store's reserve.
	storeHeadroom = 256 << 20
)

// Config configures the service. Zero values select the defaults.
type Config struct {
	DuckDB       string        // a path, or a name on PATH; "duckdb"
	Concurrency  int           // queries that run at once on the node; 2
	Threads      int           // of one query; half of the cores
	MemoryBytes  int64         // of one query; 1 GiB
	ScratchBytes int64         // of one query; 10 GiB
	ResultBytes  int64         // of one stored result; 1 GiB
	Timeout      time.Duration // of one query; 30 minutes

	Trino             string // the URL of a coordinator that workgroups can select; none
	TrinoCallback     string // the URL at which Trino reaches the node's AWS port; the advertised address
	TrinoCA           string // a file of CA certificates; the system's
	TrinoPasswordFile string
	TrinoTokenFile    string
}

// Peers carries the service's calls between nodes.
type Peers struct{ calls *execution.Peers }

// NewPeers registers the calls with a cluster that has not been opened yet.
func NewPeers(c *cluster.Cluster) Peers { return Peers{execution.NewPeers(c)} }

// Service is the query service of one node.
type Service struct {
	// ReservedBytes is the part of a container's memory that queries leave to functions. Set it before Register.
	ReservedBytes int64
	// Warehouses are the servers that scripts can name, or nil. Set it before Register.
	Warehouses *warehouses.List

	env       *service.Env
	cfg       Config
	peers     Peers
	catalog   *catalog.Catalog
	lake      *lake.Lake
	dir       string
	temporary bool               // dir is deleted when the service stops
	queries   *execution.Manager // set by Register
	trino     *trino.Engine      // nil without Config.Trino
}

// New returns the query service. It needs DuckDB only when a query runs. Scratch files and results
// go into dir, which is on the store's disk, or into a temporary directory if dir is "".
func New(env *service.Env, cfg Config, dir string, peers Peers, tables *catalog.Catalog, buckets *bucketsvc.Service) *Service {
	cfg.Concurrency = cmp.Or(cfg.Concurrency, defaultConcurrency)
	cfg.Timeout = cmp.Or(cfg.Timeout, defaultTimeout)
	cfg.ResultBytes = cmp.Or(cfg.ResultBytes, defaultResultBytes)
	s := &Service{env: env, cfg: cfg, peers: peers, catalog: tables, lake: buckets.Lake(), dir: dir}
	if dir == "" {
		s.dir, s.temporary = filepath.Join(os.TempDir(), "runnel-query-"+rand.Text()), true
	}
	return s
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	groups := workgroup.NewStore(s.env)
	if err := s.open(groups); err != nil {
		return fmt.Errorf("start the query service: %w", err)
	}
	rest, json := athena.Services(s.queries, groups, s.catalog, s.env.Now)
	r.AWS(rest)
	r.AWS(json)
	server := &rpc.Server{Queries: s.queries, Charts: charts.NewStore(s.env), Home: s.env.Home, Stopping: s.env.Stopping}
	server.Warehouses = warehouse.New(warehouse.Config{
		Servers: *cmp.Or(s.Warehouses, new(warehouses.List)), Home: s.env.Home, Lake: s.lake, Roles: s.env.Roles, Guard: s.env.Guard, Memory: s.env.Memory,
		Concurrency: s.cfg.Concurrency, Timeout: s.cfg.Timeout, Stopping: s.env.Stopping,
	})
	runnelv1.RegisterQueryServiceServer(r.GRPC(server.Rules()), server)
	s.queries.RegisterMetrics(r.Metrics())
	return nil
}

func (s *Service) open(groups *workgroup.Store) error {
	env, cfg := s.env, s.cfg
	free, spare := s.diskSpace()
	engine, err := duckdb.New(duckdb.Config{
		Program: cfg.DuckDB, Dir: filepath.Join(s.dir, "scratch"), Threads: cfg.Threads, Concurrency: cfg.Concurrency,
		MemoryBytes: cfg.MemoryBytes, ScratchBytes: cfg.ScratchBytes, MinFreeBytes: free - spare, ReservedBytes: s.ReservedBytes,
	})
	if err != nil {
		return err
	}
	// The spool has room for the largest result of every running query, and for two finished ones.
	spool, err := results.OpenSpool(filepath.Join(s.dir, "results"), int64(cfg.Concurrency+2)*cfg.ResultBytes, func() int64 {
		_, spare := s.diskSpace()
		return spare
	})
	if err != nil {
		return err
	}
	statements := executor.New(executor.Config{Catalog: s.catalog, Lake: s.lake, Engine: engine, Broker: env.Broker, Home: env.Home, Now: env.Now})
	second, err := s.openTrino(statements)
	if err != nil {
		return err
	}
	s.queries = execution.New(execution.Config{
		Execute: statements.Run, Trino: second, KV: env.KV, Peers: s.peers.calls, WorkGroups: groups, Lake: s.lake, Spool: spool, Copies: s.lake.Results,
		Memory: env.Memory, Now: env.Now, Logger: env.Logger.With("part", "query"), Concurrency: cfg.Concurrency, Timeout: cfg.Timeout, ResultBytes: cfg.ResultBytes,
	})
	return nil
}

// diskSpace returns the free bytes of the store's disk, and how many of them queries may use.
// A disk that cannot be measured counts as large, which leaves the configured limits.
func (s *Service) diskSpace() (free, spare int64) {
	const large = 1 << 50
	measured, _, spare, err := s.env.Broker.Cluster().Store().Space()
	if err != nil || s.temporary {
		return large, large - storeHeadroom
	}
	return int64(measured), spare - storeHeadroom
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error {
	s.queries.Maintain(ctx)
	s.closeTrino(ctx)
	if s.temporary {
		return os.RemoveAll(s.dir)
	}
	return nil
}
