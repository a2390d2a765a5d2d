// Package logsvc serves CloudWatch Logs, and stores the logs of the other services' resources.
// docs/services/cloudwatch/logs.md is its manual.
package logsvc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/config/appconfig"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/logsvc/internal/sink"
	"github.com/runnel-io/runnel/service/logsvc/internal/store"
	"github.com/runnel-io/runnel/service/logsvc/internal/subscription"
)

const sweepEvery = time.Minute

// writers are the services whose resources have logs.
var writers = []string{supervise.Functions, supervise.Delivery, supervise.SQL, supervise.Jobs, supervise.Crawlers}

// Service implements service.Service, and is the node's logsink.Sink.
type Service struct {
	env           *service.Env
	store         *store.Store
	sink          *sink.Sink
	subscriptions *subscription.Service
}

// Config has the settings of the service.
type Config = appconfig.Logs

// New returns the service, and sets env.Logs.
func New(env *service.Env, cfg Config) *Service {
	// A node that does not run the service still holds its streams, and may lead the metadata.
	env.Broker.Caps().SetLogCaps(logstore.Caps{
		GroupBytes: cmp.Or(cfg.GroupBytes, appconfig.DefaultLogGroupBytes), AccountBytes: cmp.Or(cfg.AccountBytes, appconfig.DefaultLogAccountBytes),
	})
	logs := store.New(env)
	env.KeyUses.Add("logs", logs.KeyUses())
	s := &Service{env: env, store: logs, sink: sink.New(env, logs), subscriptions: subscription.New(env, logs)}
	enabled := func(name string) bool { return env.Broker.Cluster().Supervisor().Service(name).Enabled() }
	if enabled(supervise.Logs) {
		env.Logs = s
	} else if slices.ContainsFunc(writers, enabled) {
		env.Logger.Warn("--services omits logs, so the output and errors of functions, delivery streams, SQL applications, jobs and crawlers on this node are not stored")
	}
	return s
}

// Drain waits until what was written to the log stream of an entry is stored or dropped, or until ctx ends.
func (s *Service) Drain(ctx context.Context, e logsink.Entry) { s.sink.Drain(ctx, e) }

// Write implements logsink.Sink. It discards entries before format version 6: a single node would raise its
// version to store them, and a line of output must not prevent a rollback.
func (s *Service) Write(e logsink.Entry) {
	if formatgate.Open(s.env.Broker.Cluster()) {
		s.sink.Write(e)
	}
}

// AddFlows serves logsink.AddFlows.
func (s *Service) AddFlows(f logsink.Flows) { s.subscriptions.AddFlows(f) }

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	r.AWS(awsapi.Service{Target: "Logs_20140328", SigningName: "logs", Operations: s.operations()})
	store.Hold.Register(s.env, s.store.Filters)
	s.env.Unkept.AddLister(s.store.Capped)
	s.env.Broker.Cluster().Health().Add(s.subscriptions.Conditions)
	s.env.Broker.Cluster().Health().Add(s.sink.Denied.Conditions)
	monitor := s.env.Broker.Cluster().Supervisor().Service(supervise.Logs)
	s.env.Broker.Caps().AddReaders(func(ctx context.Context) (readers []caps.Reader, err error) {
		monitor.Do(func() { readers, err = s.store.Readers(ctx) }) // a panic must not reach the broker
		return readers, err
	})
	return r.Metrics().Register(metric.Of(func() *Service { return s },
		metric.Counter("runnel_logs_dropped_events_total", "Log events of functions and other resources that were not stored.", nil,
			func(s *Service) float64 { return float64(s.sink.Dropped.Load()) }),
		metric.Counter("runnel_logs_forwarded_events_total", "Log events that subscription filters have delivered.", nil,
			func(s *Service) float64 { return float64(s.subscriptions.Delivered.Load()) }),
	))
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error {
	sweep := jobs.Task{Schedule: jobs.Every(sweepEvery), Run: s.sweep, Logger: s.env.Logger, Warning: "cannot clean up log groups; will retry"}
	jobs.Run(ctx, s.sink.Run, s.subscriptions.Run, sweep.Repeat)
	return nil
}

func (s *Service) sweep(ctx context.Context) error {
	if !(jobs.Owner{KV: s.env.KV, Service: supervise.Logs}).Owns(store.Partition) {
		return nil
	}
	capped, err := s.store.Capped(ctx)
	for _, c := range capped {
		s.env.Unkept.Report(ctx, c)
	}
	return errors.Join(err, s.store.Sweep(ctx))
}

// PausedByRestore returns the subscription filters that a restore or a recovery keeps from running in the
// cluster with that ID. read returns all items of a partition.
func PausedByRestore(read func(kv.Partition) ([]kv.Item, error), cluster string) ([]health.Paused, error) {
	return store.PausedByRestore(read, cluster)
}
