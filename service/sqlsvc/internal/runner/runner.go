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
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/rolebind"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
)

const (
	// settlePause is the shortest pause between two looks at a backlog or a session.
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
	Logs      logsink.Sink  // for the applications' owners; may be nil
	ClusterID func() string // as in app.Run.Cluster
	// FormatVersion returns the cluster's format version.
	FormatVersion func() uint32
	// Authorize, if set, returns an error unless an application has the rights now.
	Authorize func(*app.Application, []rolebind.Right) error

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
	held   sync.Map // of Activity, by application ID; see showHeld

	mu       sync.Mutex
	known    []app.Summary
	sessions map[string]*session // by application ID
	waiting  map[string]Activity // likewise; see showWaiting
}

// New returns a Runner and registers its peer calls.
func New(cfg Config) *Runner {
	share := cfg.Plan.ShareOr(memory.SQL, cmp.Or(cfg.Memory, 1<<30))
	cfg.StateLimit = min(cmp.Or(cfg.StateLimit, share.Max()), share.Max(), maxStateLimit)
	cfg.BacklogBytes = cmp.Or(cfg.BacklogBytes, defaultBacklogBytes)
	r := &Runner{
		cfg: cfg, broker: cfg.Source.Broker, owner: jobs.Owner{KV: cfg.KV, Service: supervise.SQL},
		budget: newBudget(share), sessions: map[string]*session{}, waiting: map[string]Activity{},
	}
	callActivity.Handle(r.broker, r.handleActivity)
	callTail.Handle(r.broker, r.handleTail)
	return r
}

// Run runs applications until ctx ends, and then lets each commit what it has processed.
func (r *Runner) Run(ctx context.Context) { jobs.Each(r.owner, r.watch, r.jobOf)(ctx) }

func (r *Runner) watch(ctx context.Context, update func([]app.Summary)) {
	r.cfg.Apps.Watch(ctx, func(all []app.Summary) {
		r.mu.Lock()
		r.known = all
		r.mu.Unlock()
		update(all)
	})
}

func (r *Runner) applications() []app.Summary {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.known
}
