package jobs

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/lib/wake"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

const (
	// ownershipInterval is how often a node checks which jobs are its own, while there are any.
	ownershipInterval = 250 * time.Millisecond

	minBackoff, maxBackoff = 10 * time.Millisecond, 2 * time.Second
	// HealthyAfter is how long an attempt must last for earlier failures to be forgotten.
	HealthyAfter = time.Minute
)

// Job is the work that one version of a resource requires.
type Job struct {
	ID        string       // unique among the service's jobs, including those of deleted resources
	Version   int64        // a change stops the worker, and starts another once it has returned
	Partition kv.Partition // its owner runs the job

	// Run is one attempt, which is repeated with backoff after an error or a panic. After it has returned
	// nil, it is called again only for a new version or owner, so it should store that it is done.
	Run func(context.Context) error

	// Logger gets Warning with each error of Run, except ErrFenced and those with a retryable code.
	Logger  *slog.Logger
	Warning string
	// BeforeRetry, if set, is called with each error of Run. It may wait until another attempt can succeed.
	BeforeRetry func(context.Context, error)

	fresh func() *Job // returns the job without what an earlier worker has left in its functions
}

// Each returns a loop for [Run] that keeps a worker for each job that this node owns. watch must pass all
// resources to its argument, at first and after each change, until ctx ends. jobOf returns nil for a
// resource that needs no work. It is called again, concurrently, for each worker, so a job may keep state
// between its attempts. The loop returns once all workers have.
func Each[T any](o Owner, watch func(context.Context, func([]T)), jobOf func(T) *Job) func(context.Context) {
	return func(ctx context.Context) {
		p := &pool{owner: o, workers: map[string]worker{}, wake: wake.New()}
		defer p.running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		p.jobs.Store(new([]*Job))
		p.running.Go(supervise.Func(ctx, func() {
			watch(ctx, func(resources []T) {
				var all []*Job
				for _, r := range resources {
					if j := jobOf(r); j != nil {
						j.fresh = func() *Job { return cmp.Or(jobOf(r), j) }
						all = append(all, j)
					}
				}
				p.jobs.Store(&all)
				p.wake.Notify()
			})
		}))
		p.run(ctx)
	}
}

// pool is the workers of one call of the loop that Each returns.
type pool struct {
	owner   Owner
	jobs    atomic.Pointer[[]*Job] // of all nodes
	wake    wake.Signal
	workers map[string]worker // by ID; only run uses it
	running sync.WaitGroup
}

// worker is the goroutine that serves one version of a job.
type worker struct {
	version int64
	stop    context.CancelFunc
	done    chan struct{}
}

func (p *pool) run(ctx context.Context) {
	for ctx.Err() == nil {
		all, own := *p.jobs.Load(), map[string]*Job{}
		for _, j := range all {
			if p.owner.Owns(j.Partition) {
				own[j.ID] = j
			}
		}
		for id, w := range p.workers {
			if j := own[id]; j == nil || j.Version != w.version {
				w.stop()
			}
			select {
			case <-w.done:
				w.stop()
				delete(p.workers, id)
			default:
			}
		}
		for id, j := range own {
			if _, ok := p.workers[id]; !ok {
				p.workers[id] = p.start(ctx, j)
			}
		}
		var tick <-chan time.Time
		if len(all) > 0 {
			tick = time.After(ownershipInterval)
		}
		select {
		case <-p.wake:
		case <-tick:
		case <-ctx.Done():
		}
	}
}

func (p *pool) start(ctx context.Context, j *Job) worker {
	ctx, stop := context.WithCancel(ctx)
	w := worker{j.Version, stop, make(chan struct{})}
	p.running.Go(supervise.Func(ctx, func() {
		supervise.Loop(ctx, func(ctx context.Context) { j.fresh().complete(ctx) })
		<-ctx.Done() // until the list shows the result, so that the job is not run again
		close(w.done)
		p.wake.Notify()
	}))
	return w
}

// complete makes attempts until one succeeds or ctx ends.
func (j *Job) complete(ctx context.Context) {
	for failures := 1; ; failures++ {
		began := time.Now()
		err := j.Run(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if time.Since(began) > HealthyAfter {
			failures = 1
		}
		if !errors.Is(err, ErrFenced) && !stream.CodeOf(err).Retryable() {
			j.Logger.Warn(j.Warning, "error", err)
		}
		if j.BeforeRetry != nil {
			j.BeforeRetry(ctx, err)
		}
		if !retry.Sleep(ctx, retry.Backoff(minBackoff, maxBackoff, failures)) {
			return
		}
	}
}
