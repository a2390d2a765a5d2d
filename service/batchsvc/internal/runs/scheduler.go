package runs

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/wake"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxRunning = 64 // on one node; executors set lower limits through Reserve
	// retryPause follows an error, or a lack of capacity.
	retryPause = time.Second
	// idlePause is the longest sleep of a loop. It makes up for a lost wake-up or a step of the clock.
	idlePause = time.Minute
)

// Executor executes the runs of one kind.
type Executor struct {
	// Reserve takes this node's capacity for a run without waiting. If it is nil, a run needs none.
	Reserve func(needs string) (release func(), ok bool)
	// Size, if not nil, returns how much of the process pool a run takes. It returns 0 if the run needs no
	// process, or if this node could never start it.
	Size func(needs string) Size
	// Execute makes the run's last attempt, and must return soon after ctx ends. commit, if not nil, adds to
	// the transaction that records the success. It may be called several times, or never. If it returns
	// stream.CodeFenced, which it must do before adding a write, the attempt fails with that error.
	Execute func(context.Context, *Run) (commit func(context.Context, *kv.Txn) error, err error)
	// Ended, if not nil, is called at most once for each attempt, on the node that has recorded its end.
	Ended func(context.Context, *Run, Attempt)
}

// Scheduler is one node's part in scheduling. It is safe for concurrent use once all executors and drivers are added.
type Scheduler struct {
	env     *service.Env
	owner   jobs.Owner
	process string // tells this process's claims from those before a restart
	rows    kvdoc.Partition
	tickets resource.Collection[ticket]
	metrics metrics

	executors map[string]Executor
	drivers   []driver
	claimable wake.Signal // the tickets or this node's capacity have changed
}

// New returns a scheduler. A node must have only one.
func New(env *service.Env) *Scheduler {
	s := &Scheduler{
		env: env, owner: jobs.Owner{KV: env.KV, Service: supervise.Jobs}, process: rand.Text(),
		rows: kvdoc.Partition{Store: env.KV, Name: Partition}, tickets: resource.New(env, ticketDefinition),
		metrics: newMetrics(), executors: map[string]Executor{}, claimable: wake.New(),
	}
	hold.Register(env, s.tickets)
	wakeCall.Handle(env.Broker, func(context.Context, cluster.Empty) (cluster.Empty, error) {
		s.wakeDrivers()
		return cluster.Empty{}, nil
	})
	return s
}

// Handle sets the executor of a kind. It must be called before Run.
func (s *Scheduler) Handle(kind string, e Executor) {
	s.executors[kind] = e
	s.metrics.declare(kind)
}

// Run executes runs and calls drivers until ctx ends. The attempts that it then interrupts have failed.
func (s *Scheduler) Run(ctx context.Context) {
	launcher := jobs.NewLauncher(jobs.LauncherConfig{Runs: "runs", MaxRunning: maxRunning, MaxAdmitted: maxRunning, Lease: lease})
	loops := []func(context.Context){s.watchTickets, s.expireLeases, func(ctx context.Context) {
		s.repeat(ctx, "claims", s.claimable, func(ctx context.Context) (time.Time, error) { return s.claimDue(ctx, launcher) })
	}}
	launcher.Serve(ctx, append(loops, s.driverLoops()...)...)
}

func (s *Scheduler) watchTickets(ctx context.Context) {
	s.tickets.Watch(ctx, func([]*ticket) {
		s.claimable.Notify()
		s.wakeDrivers()
	})
}

// repeat calls step until ctx ends: after each signal, and at the time that it has returned unless that is zero.
func (s *Scheduler) repeat(ctx context.Context, name string, signal wake.Signal, step func(context.Context) (time.Time, error)) {
	var warned time.Time
	for ctx.Err() == nil {
		pause := idlePause
		switch next, err := step(ctx); {
		case err != nil:
			pause = retryPause
			if ctx.Err() == nil && !stream.CodeOf(err).Retryable() && time.Since(warned) > idlePause {
				warned = time.Now()
				s.env.Logger.Warn("cannot schedule jobs; will retry", "work", name, "error", err)
			}
		case !next.IsZero():
			pause = min(pause, max(next.Sub(s.env.Now()), time.Millisecond))
		}
		select {
		case <-signal:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}
