package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/internal/domain/logsink"
	"github.com/runnel-io/runnel/internal/domain/runtimes"
	"github.com/runnel-io/runnel/internal/domain/sandbox"
	"github.com/runnel-io/runnel/internal/domain/supervise"
)

// Runner runs functions. It is safe for concurrent use.
type Runner struct {
	cfg       Config
	limits    limits
	runtimes  *runtimes.Table
	admission admission
	cache     codeCache
	workspace workspace
	closing   context.Context
	cancel    context.CancelFunc // called under mu, so that no work is added afterwards
	work      sync.WaitGroup
	resumed   chan struct{} // wakes the monitor

	mu         sync.Mutex
	processes  []*process // all that run
	idle       []*process // longest idle first
	monitoring bool
}

// limits has the fixed limits, which tests lower.
type limits struct {
	initTime, suspendAfter, stopAfter time.Duration
	threads, outputBytes              int
	checkViews                        func() error
}

// New validates cfg. It starts nothing and creates no files.
func New(cfg Config) (*Runner, error) {
	if cfg.Dir == "" || cfg.Processes < 0 || cfg.MemoryBytes < 0 || cfg.CacheBytes < 0 {
		return nil, errors.New("functions need a directory, and their limits must not be negative")
	}
	table, err := runtimes.Parse(cfg.Runtimes)
	if err != nil {
		return nil, err
	}
	if cfg.Dir, err = filepath.Abs(cfg.Dir); err != nil {
		return nil, err
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	cfg.Output = logsink.Tee(cfg.Output)
	if cfg.DeniedPorts == nil {
		cfg.DeniedPorts = func() []uint16 { return nil }
	}
	r := &Runner{
		cfg: cfg, runtimes: table, workspace: workspace{dir: cfg.Dir}, resumed: make(chan struct{}, 1),
		limits: limits{
			initTime: time.Minute, suspendAfter: time.Second, stopAfter: 5 * time.Minute, threads: 1024, outputBytes: 16 << 20,
			checkViews: sandbox.CheckViews,
		},
		admission: admission{
			limit:  load{cmp.Or(cfg.Processes, DefaultProcesses), cmp.Or(cfg.MemoryBytes, DefaultMemoryBytes)},
			queues: make(map[string]*queue),
		},
	}
	r.cache = codeCache{
		dir: cfg.Dir, limitBytes: cmp.Or(cfg.CacheBytes, DefaultCacheBytes), unpacking: semaphore.NewWeighted(2),
		stopIdle: func() bool { return r.stopIdle(func(*process) bool { return true }) },
	}
	r.closing, r.cancel = context.WithCancel(cfg.Monitor.Context(context.Background()))
	return r, nil
}

// Invoke runs f. A failure of the function is in the Result. An error is never the function's fault.
// If ctx ends while the function runs, its process is killed.
func (r *Runner) Invoke(ctx context.Context, f *Function, req Request) (Result, error) {
	if len(req.Payload) > MaxPayloadBytes {
		return Result{}, fmt.Errorf("the event has %d bytes; the limit is %d", len(req.Payload), MaxPayloadBytes)
	}
	if err := r.checkMemory(f); err != nil { // the node that accepted f may have a higher limit
		return Result{}, err
	}
	if len(req.Payload) == 0 {
		req.Payload = []byte("{}")
	}
	if req.ID == "" {
		req.ID = uuid.NewString()
	}
	if !r.addWork() {
		return Result{}, ErrClosed
	}
	defer r.work.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.closing, cancel)()
	result, err := r.invoke(ctx, f, req)
	if (err != nil || result.Failure == Crashed) && r.closing.Err() != nil {
		return Result{}, ErrClosed
	}
	return result, err
}

func (r *Runner) addWork() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closing.Err() != nil {
		return false
	}
	r.work.Add(1)
	return true
}

func (r *Runner) invoke(ctx context.Context, f *Function, req Request) (Result, error) {
	if err := r.admission.enter(ctx, f, req.MaxWait); err != nil {
		return Result{}, err
	}
	defer r.admission.leave(f)
	for ctx.Err() == nil {
		p := r.takeIdle(f)
		if p != nil && !slices.Equal(p.deniedPorts, r.cfg.DeniedPorts()) {
			r.dispose(p)
			continue
		}
		if p == nil {
			r.makeRoom(f)
			var err error
			if p, err = r.start(ctx, f); err != nil {
				return Result{}, err
			}
		}
		var result Result
		err := supervise.Call(r.closing, func() (err error) {
			result, err = p.invoke(ctx, req, r.limits.initTime)
			return err
		})
		if supervise.IsPanic(err) {
			p.stop(err)
		}
		r.putBack(p)
		if !errors.Is(err, errStale) {
			return result, err
		}
	}
	return Result{}, ctx.Err()
}

// takeIdle returns the most recently used process of f, so that surplus processes expire.
func (r *Runner) takeIdle(f *Function) *process {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, p := range slices.Backward(r.idle) {
		if p.function.ID == f.ID && p.function.Revision == f.Revision && !p.retired {
			r.idle = slices.Delete(r.idle, i, i+1)
			if p.suspended {
				p.suspended = false
				p.child.Suspend(false)
				r.wakeMonitor()
			}
			return p
		}
	}
	return nil
}

// makeRoom stops the idle processes of f's other revisions, and those whose capacity is needed.
func (r *Runner) makeRoom(f *Function) {
	for r.stopIdle(func(p *process) bool { return p.function.ID == f.ID && p.function.Revision != f.Revision }) {
	}
	for r.stopIdle(func(*process) bool { return !r.reserved().within(r.admission.limit) }) {
	}
}

// reserved returns the load of admitted invocations and idle processes. The caller holds mu.
func (r *Runner) reserved() load {
	total, _ := r.admission.current()
	for _, p := range r.idle {
		total = total.plus(p.function)
	}
	return total
}

func (r *Runner) putBack(p *process) {
	r.mu.Lock()
	keep := !p.retired && p.alive.Err() == nil
	if keep {
		p.idleSince = time.Now()
		r.idle = append(r.idle, p)
	}
	r.mu.Unlock()
	if !keep {
		r.dispose(p)
	}
}

// stopIdle stops the longest idle process that matches, and reports whether there was one.
// It calls match under mu.
func (r *Runner) stopIdle(match func(*process) bool) bool {
	r.mu.Lock()
	p := removeFirst(&r.idle, match)
	r.mu.Unlock()
	if p != nil {
		p.reportIdleFault()
		r.dispose(p)
	}
	return p != nil
}

// dispose stops a process that the caller owns, and frees what it holds.
func (r *Runner) dispose(p *process) {
	p.close()
	r.mu.Lock()
	removeFirst(&r.processes, func(other *process) bool { return other == p })
	retired := p.retired
	r.mu.Unlock()
	if err := removeTree(p.scratch); err != nil {
		r.cfg.Logger.Warn("cannot delete the scratch directory of a function", "function", p.function.Name, "error", err)
	}
	r.cache.release(p.code)
	if retired {
		r.cache.forget(p.function.ID)
	}
}

// Retire stops the processes of a deleted or updated function once they are idle, and deletes its code.
// It does not wait for either.
func (r *Runner) Retire(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closing.Err() != nil {
		return
	}
	for _, p := range r.processes {
		p.retired = p.retired || p.function.ID == id
	}
	r.work.Go(supervise.Func(r.closing, func() {
		for r.stopIdle(func(p *process) bool { return p.retired }) {
		}
		r.cache.forget(id)
	}))
}

// Stats returns the current load.
func (r *Runner) Stats() Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	running, waiting := r.admission.current()
	return Stats{Busy: running.processes, Idle: len(r.idle), Waiting: waiting, MemoryBytes: r.reserved().memoryBytes, CacheBytes: r.cache.size()}
}

// Close stops all processes and deletes their files. Running invocations return ErrClosed.
func (r *Runner) Close() error {
	r.mu.Lock()
	r.cancel()
	r.mu.Unlock()
	r.work.Wait()
	for r.stopIdle(func(*process) bool { return true }) {
	}
	return r.workspace.remove()
}
