// Package mirrorsvc copies streams from another Runnel cluster or any Kinesis endpoint, and lets other
// clusters copy from this one. See docs/internals/design/mirrors.md.
//
// Package rpc stores a mirror in package definition. One node then runs its planner, every node runs the
// copiers of the shards that it leads, and package status combines what they see. After a promotion,
// package watch checks that the source takes no more puts.
package mirrorsvc

import (
	"context"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/standin"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/copier"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/planner"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/rpc"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/runnelsource"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/standby"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/status"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/watch"
)

// Network is what the node's mirrors may use to reach their sources.
type Network = connect.Network

// Service implements service.Service.
type Service struct {
	env      *service.Env
	grpcAddr func() string
	store    *definition.Store
	board    *status.Board
	planners *planner.Planners
	copiers  *copier.Pool
	watcher  watch.Watcher
	api      *rpc.Server
}

// Config has the settings of the service.
type Config struct {
	Network  Network
	GRPCAddr func() string // returns the address on which the node listens for gRPC
}

// New returns the service.
func New(env *service.Env, cfg Config) *Service {
	store, sources, consumers := definition.NewStore(env), connect.NewPool(cfg.Network), standby.New(env)
	board := status.NewBoard(env, store)
	planners := planner.New(env, store, sources, board, consumers)
	return &Service{
		env: env, grpcAddr: cfg.GRPCAddr, store: store, board: board, planners: planners,
		copiers: copier.NewPool(copier.Deps{Env: env, Store: store, Sources: sources, Board: board, Ended: planners.Ended}),
		watcher: watch.Watcher{Env: env, Store: store, Network: &sources.Network},
		api:     &rpc.Server{Env: env, Store: store, Sources: sources, Board: board, Planners: planners, Standby: consumers},
	}
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	s.api.Register(r)
	runnelsource.Register(r, s.env, runnelsource.ServerConfig{Standby: s.api.Standby, GRPCAddr: s.grpcAddr})
	r.Metrics().MustRegister(append(s.copiers.Metrics(), s.board.Metrics())...)
	r.WhileDisabled(standin.WatchUnattended(s.env.Broker, standin.Work{
		Service: supervise.Mirrors, Kind: health.MirrorStalled, Resources: "mirrors", Count: s.store.CountCopying,
	}))
	return nil
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error {
	mirrors := func(ctx context.Context, changed func([]*definition.Mirror)) {
		s.store.Watch(ctx, func(all []*definition.Mirror) {
			changed(all)
			s.copiers.Changed()
		})
	}
	owner := jobs.Owner{KV: s.env.KV, Service: supervise.Mirrors}
	jobs.Run(ctx, s.copiers.Run, jobs.Each(owner, mirrors, s.planners.Job), jobs.Each(owner, s.store.FollowWatches, s.watcher.Job))
	return nil
}

// PausedByRestore lists the mirrors that a restore or a recovery has paused in a data directory.
func PausedByRestore(read func(kv.Partition) ([]kv.Item, error), cluster string) ([]health.Paused, error) {
	return definition.PausedByRestore(read, cluster)
}
