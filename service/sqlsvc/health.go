package sqlsvc

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/standin"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

func (s *Service) registerHealth(r *service.Registry) {
	r.WhileDisabled(standin.WatchUnattended(s.env.Broker, standin.Work{
		Service: supervise.SQL, Kind: health.ApplicationStalled, Resources: "started applications",
		Count: func(ctx context.Context) (int, error) {
			started, err := s.runner.Started(ctx)
			return len(started), err
		},
	}))
	board := s.env.Broker.Cluster().Health()
	board.Add(s.runner.Conditions)
	board.AddResumer(s.manager.ResumeRestored)
	monitor := s.env.Broker.Cluster().Supervisor().Service(supervise.SQL)
	s.env.Broker.Caps().AddReaders(func(ctx context.Context) (readers []caps.Reader, err error) {
		monitor.Do(func() { readers, err = s.runner.Readers(ctx) }) // a panic must not reach the broker
		return readers, err
	})
}

// PausedByRestore returns the applications that a restore or a recovery keeps from running in the
// cluster with that ID. read returns all items of a partition.
func PausedByRestore(read func(kv.Partition) ([]kv.Item, error), cluster string) ([]health.Paused, error) {
	items, err := read(app.Partition)
	if err != nil {
		return nil, err
	}
	return app.PausedIn(items, cluster)
}
