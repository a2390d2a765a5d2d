// Package runner runs SQL applications.
//
// An application is a job of the node that owns the partition of its checkpoint; see package jobs.
// Two nodes may believe that they do; the checkpoint's lease fences one.
//
//	source.Feed -> session (engine) -> committer -> checkpoint -> outbox -> stream
//	                                                           -> queue  -> function
package runner

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/domain/envelope"
	"github.com/runnel-io/runnel/internal/domain/memory"
	"github.com/runnel-io/runnel/internal/domain/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
)

const (
	// retryInterval is the pause after a failed reload.
	retryInterval = 250 * time.Millisecond
	// reloadInterval is how often it looks for changes whose announcement it has missed.
	reloadInterval = 2 * time.Second
	// unusedInterval replaces it while other services use the store, but no application was ever created.
	unusedInterval = 15 * time.Second
	// settlePause lets a burst of changes cause one reload or announcement.
	settlePause = 10 * time.Millisecond

	defaultBacklogBytes = 32 << 20
)

// Config configures a Runner.
type Config struct {
	Source    source.Env
	KV        *kv.Store
	Keys      *envelope.Keys // nil if the node has no key ring
	Apps      *app.Store
	Logger    *slog.Logger
	ClusterID func() string // as in app.Run.Cluster
	// FormatVersion returns the cluster's format version. It is called only for an encrypted source.
	FormatVersion func() uint32

	// Plan limits the code and state of all applications on this node. If it is nil, Memory does; 1 GiB by default.
	Plan   *memory.Plan
	Memory int64
	// StateLimit limits the state of one application. The default is the limit of all, and the maximum 2 GiB.
	StateLimit int64
	// BacklogBytes is how much undelivered output pauses an application; 32 MiB for each destination.
	BacklogBytes int64
	// OnEnd, if set, receives the final counters of an application once Local no longer lists them.
	OnEnd func(Activity)
	// OnCall, if set, receives each call of a pre-processor or of an output's function. id names the input or output.
	OnCall func(of app.Key, id string, input bool, call FunctionActivity)
}

// Runner runs one node's share of the applications. It is safe for concurrent use.
type Runner struct {
	cfg    Config
	broker *broker.Broker
	owner  jobs.Owner
	budget *budget
	wake   signal

	mu       sync.Mutex
	known    []app.Summary
	sessions map[string]*session // by application ID
	waiting  map[string]Activity // likewise; see showWaiting
}

const callWake broker.ServiceCall[cluster.Empty, cluster.Empty] = "sql.wake"

// New returns a Runner and registers its peer calls.
func New(cfg Config) *Runner {
	share := cfg.Plan.ShareOr(memory.SQL, cmp.Or(cfg.Memory, 1<<30))
	cfg.StateLimit = min(cmp.Or(cfg.StateLimit, share.Max()), share.Max(), maxStateLimit)
	cfg.BacklogBytes = cmp.Or(cfg.BacklogBytes, defaultBacklogBytes)
	r := &Runner{
		cfg: cfg, broker: cfg.Source.Broker, owner: jobs.Owner{KV: cfg.KV, Service: supervise.SQL},
		budget: newBudget(share), wake: newSignal(), sessions: map[string]*session{}, waiting: map[string]Activity{},
	}
	callWake.Handle(r.broker, func(context.Context, cluster.Empty) (cluster.Empty, error) {
		r.wake.notify()
		return cluster.Empty{}, nil
	})
	callActivity.Handle(r.broker, r.handleActivity)
	callTail.Handle(r.broker, r.handleTail)
	return r
}

// Run runs applications until ctx ends, and then lets each commit what it has processed.
func (r *Runner) Run(ctx context.Context) { jobs.Each(r.owner, r.watch, r.jobOf)(ctx) }

func (r *Runner) watch(ctx context.Context, update func([]app.Summary)) {
	changed := r.cfg.Apps.Changed()
	jobs.Run(ctx, func(ctx context.Context) { r.announce(ctx, changed) }, func(ctx context.Context) { r.follow(ctx, update) })
}

func (r *Runner) applications() []app.Summary {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.known
}

// follow keeps the list of applications current.
func (r *Runner) follow(ctx context.Context, update func([]app.Summary)) {
	var seen uint64
	for woken := false; ctx.Err() == nil; retry.Sleep(ctx, settlePause) {
		pause := reloadInterval
		if woken || r.cfg.KV.InUse() {
			if revision, err := r.reload(ctx, seen); err != nil {
				pause = retryInterval
			} else if revision != seen {
				seen = revision
				update(r.applications())
			} else if revision == 0 {
				pause = unusedInterval
			}
		}
		select {
		case <-r.wake:
			woken = true
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

func (r *Runner) reload(ctx context.Context, seen uint64) (revision uint64, err error) {
	if revision, err = r.cfg.Apps.Revision(ctx); err != nil || revision == seen {
		return revision, err
	}
	all, err := r.cfg.Apps.All(ctx)
	if err == nil {
		r.mu.Lock()
		r.known = all
		r.mu.Unlock()
	}
	return revision, err
}

// announce tells all nodes about the changes made through this one.
func (r *Runner) announce(ctx context.Context, changed <-chan struct{}) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for {
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
		changed = r.cfg.Apps.Changed()
		r.wake.notify()
		for _, node := range r.broker.Topology().Nodes {
			if c := r.broker.Cluster(); c.Standalone() || node.ID == c.NodeID() || node.State == metadata.NodeRemoved {
				continue
			}
			calls.Go(supervise.Func(ctx, func() {
				ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
				defer cancel()
				_, _ = callWake.At(ctx, r.broker, node.ID, cluster.Empty{}) // the node also polls
			}))
		}
		retry.Sleep(ctx, settlePause)
	}
}
