// Package functionsvc runs uploaded functions, triggers them from streams, and serves the API of AWS
// Lambda. See docs/services/functions/overview.md.
package functionsvc

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/exec/egress"
	"github.com/runnel-io/runnel/internal/exec/procpool"
	"github.com/runnel-io/runnel/internal/exec/sandbox"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/origin"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/bucketsvc"
	"github.com/runnel-io/runnel/service/deliverysvc"
	"github.com/runnel-io/runnel/service/functionsvc/internal/control"
	"github.com/runnel-io/runnel/service/functionsvc/internal/findings"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/lambda"
	"github.com/runnel-io/runnel/service/functionsvc/internal/logs"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/service/functionsvc/internal/rpc"
	"github.com/runnel-io/runnel/service/functionsvc/internal/spool"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/metricsvc"
)

// Config configures uploaded functions. All nodes of a cluster should have the same.
type Config struct {
	Enabled     bool     // accept and run uploaded code
	Accounts    []string // may upload in strict mode, besides the cluster's own
	Runtimes    []string // each "NAME=COMMAND ARG...", where NAME may contain "*"
	Readable    []string // directories that functions may read, besides the system's
	Hidden      []string // paths that functions must never read, besides the data directory
	Processes   int      // on the node; 0 means 32
	MemoryBytes int64    // sum of the processes' memory sizes; 0 means 4 GiB
	// AWSHosts has the hosts of AWS that functions and jobs may call; "*" matches any text. Calls to its other hosts
	// are blocked or, if the list is empty, only reported.
	AWSHosts []string
}

// Peers carries the service's calls between nodes.
type Peers struct{ logs *logs.Logs }

// NewPeers registers the calls with a cluster that has not been opened yet.
func NewPeers(c *cluster.Cluster) Peers { return Peers{logs.New(c)} }

// Deps are the parts of the node that the service uses.
type Deps struct {
	DataDir  string // "" if the node does not use the real disk
	Endpoint string // the URL at which functions reach the node's AWS API, or ""
	Peers    Peers
	Guard    *auth.Guard
	Delivery *deliverysvc.Service
	Buckets  *bucketsvc.Service
	Metrics  *metricsvc.Recorder // may be nil

	DeniedPorts func() []uint16 // the TCP ports that functions must not use, sorted
	Origins     []string        // of the web pages that may call the node
	RunsQueries bool            // queries need a share of a container's memory

	ValidateOnly bool // accept functions whatever is installed on this machine, and never run them
}

// Service is the function service of one node. It must be listed before the delivery and SQL
// services, which invoke functions until they stop.
type Service struct {
	env  *service.Env
	cfg  Config
	deps Deps
	dir  string
	logs *logs.Logs

	loopback loopback

	// Register sets the rest.
	findings *findings.Findings
	store    *store.Store
	runner   *procpool.Pool
	invoker  *invoker.Invoker
	control  *control.Manager
	mappings *mapping.Registry
	events   eventState
}

// New returns the function service.
func New(env *service.Env, cfg Config, deps Deps) *Service {
	cfg.MemoryBytes = memory.ForFunctions(os.DirFS("/"), cmp.Or(cfg.MemoryBytes, procpool.DefaultMemoryBytes), deps.RunsQueries)
	s := &Service{env: env, cfg: cfg, deps: deps, logs: deps.Peers.logs}
	// The directory is deleted at will, so it avoids a name that an operator may have chosen for --functions.
	s.dir = filepath.Join(deps.DataDir, "function-cache")
	if deps.DataDir == "" {
		s.dir = filepath.Join(os.TempDir(), "runnel-functions-"+rand.Text())
	}
	return s
}

// MemoryBytes returns the memory that the processes of uploaded functions may use on this node.
func (s *Service) MemoryBytes() int64 {
	if !s.cfg.Enabled {
		return 0
	}
	return s.cfg.MemoryBytes
}

// Pool returns the processes that batch jobs share with functions. It is nil before Register, and if uploads are off.
func (s *Service) Pool() *procpool.Pool {
	if !s.cfg.Enabled {
		return nil
	}
	return s.runner
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	s.addFlows()
	if err := s.open(); err != nil {
		return fmt.Errorf("start the function service: %w", err)
	}
	if s.cfg.Enabled && !s.deps.ValidateOnly {
		warnOfMachine(s.env.Logger, sandbox.RestrictsFiles(), sandbox.CheckViews())
	}
	s.deps.Delivery.UseFunctions(s.invoker)
	if s.deps.Guard != nil {
		s.deps.Guard.UseResourcePolicies("lambda", s.invoker.Policy)
	}
	api := &lambda.API{
		Store: s.store, Control: s.control, Invoker: s.invoker, Mappings: s.mappings, Lake: s.deps.Buckets.Lake(),
		Guard: s.deps.Guard, Origins: origin.NewPolicy(s.deps.Origins), Now: s.env.Now,
	}
	if err := s.wireEvents(r, api); err != nil {
		return err
	}
	r.AWS(api.Service())
	r.HTTP(api.DownloadRoute())
	server := &rpc.Server{
		Store: s.store, Control: s.control, Invoker: s.invoker, Mappings: s.mappings, Logs: s.logs, Home: s.env.Home, Stopping: s.env.Stopping,
	}
	runnelv1.RegisterFunctionServiceServer(r.GRPC(server.Rules()), server)
	s.invoker.RegisterMetrics(r.Metrics())
	return nil
}

func warnOfMachine(log *slog.Logger, landlock bool, noViews error) {
	if !landlock {
		log.Warn("uploaded functions can read and change all of this node's files, including its records and keys; use Linux 5.13 or later with Landlock enabled")
	}
	if noViews != nil {
		log.Warn("uploaded functions have no /tmp and no /var/task; "+sandbox.ViewRemedy, "reason", noViews)
	}
}

func (s *Service) open() (err error) {
	env, cfg, deps := s.env, s.cfg, s.deps
	monitor := env.Broker.Cluster().Supervisor().Service(supervise.Functions)
	output := logsink.Tee(&s.logs.Store, env.Logs)
	s.findings = findings.New(env)
	s.runner, err = procpool.New(procpool.Config{
		Dir: s.dir, Runtimes: cfg.Runtimes, Readable: cfg.Readable, Hidden: append([]string{deps.DataDir, deps.Delivery.BucketPlace().Dir}, cfg.Hidden...),
		Processes: cfg.Processes, MemoryBytes: cfg.MemoryBytes, DeniedPorts: deps.DeniedPorts, Logger: env.Logger.With("part", "functions"),
		Endpoint:   func(hasSession bool) string { return s.endpoint(monitor.Context(context.Background()), hasSession) },
		StrictAuth: deps.Guard != nil && deps.Guard.Decides(), Output: output, Monitor: monitor, ValidateOnly: deps.ValidateOnly,
		ServiceEndpoints: env.Messaging.Variables(), AWS: egress.Policy{Hosts: cfg.AWSHosts, Known: env.Messaging.Hosts()},
		ReportAWS: func(resource, effect string) { s.findings.Add(findings.CallsAWS, resource, effect, egress.Remedy) },
	})
	if err != nil {
		return err
	}
	installed, remote := deps.Delivery.OperatorFunctions()
	env.Memory.OnBalance(supervise.Func(monitor.Context(context.Background()), func() { s.logs.Balance(env.Memory.Share(memory.FunctionLogs)) }))
	s.store = store.New(env)
	s.invoker = invoker.New(invoker.Config{
		Store: s.store, Runner: s.runner, Logs: output, Home: env.Home, Uploads: cfg.Enabled, Installed: installed, Remote: remote, Monitor: monitor,
		Memory: env.Memory, Guard: deps.Guard, Roles: env.Roles, Spool: spool.Dir(deps.DataDir), Metrics: deps.Metrics,
	})
	s.control = control.New(s.store, s.invoker, env.Now)
	s.control.Regions = env.Broker.CheckRegion
	s.control.Roles, s.control.Messaging, s.control.Spool = env.Roles, env.Messaging, spool.Dir(deps.DataDir)
	if env.Strict {
		s.control.Accounts = append([]string{env.Home.Account}, cfg.Accounts...)
	}
	s.mappings = s.newMappings()
	return nil
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error {
	defer s.loopback.close()
	s.runner.RemoveLeftovers()
	s.invoker.Run(ctx)
	return s.runner.Close()
}
