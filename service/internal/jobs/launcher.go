package jobs

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	// PollInterval is how often a Launcher reads the entry of each of its runs.
	PollInterval  = time.Second
	shutdownGrace = 2 * time.Second // for recording that a run was interrupted
)

// The reasons for which a Launcher ends a run early.
var (
	ErrStopped   = errors.New("the run was stopped")
	ErrLeaseLost = errors.New("the node lost contact with the cluster")
	ErrShutdown  = errors.New("the node shut down")
	ErrPanicked  = errors.New("internal error; the node's log has the cause")
)

// Execution is one run of a resource, together with its entry in the resource's stored history. The
// entry is also the run's lease: while it is active, no node may claim another run of the resource, and
// readers count it as failed once it has not been renewed for LauncherConfig.Lease.
type Execution interface {
	// Begin reports whether the claim was applied, and the entry is still active.
	Begin(context.Context) bool
	// Execute does the work. Check and Renew are called concurrently with it.
	Execute(context.Context) error
	// Check returns ErrStopped if a user has asked the run to stop, and ErrLeaseLost if it is not active.
	Check(context.Context) error
	// Renew extends the lease, unless it has been lost.
	Renew(context.Context) error
	// Finish records the end of the run. cause is the result of Execute, or the reason for an early end.
	Finish(ctx context.Context, cause error)
}

// LauncherConfig configures a Launcher. All fields are required.
type LauncherConfig struct {
	Runs        string // what errors call them, such as "crawls"
	MaxRunning  int
	MaxAdmitted int // running or waiting
	Lease       time.Duration
}

// Launcher executes runs on this node. It is safe for concurrent use.
type Launcher struct {
	cfg               LauncherConfig
	admitted, running chan struct{} // semaphores
	queue             chan Execution
	closed            chan struct{}
}

// NewLauncher returns a Launcher, whose runs wait for [Launcher.Serve].
func NewLauncher(cfg LauncherConfig) *Launcher {
	return &Launcher{
		cfg: cfg, admitted: make(chan struct{}, cfg.MaxAdmitted), running: make(chan struct{}, cfg.MaxRunning),
		queue: make(chan Execution, cfg.MaxAdmitted), closed: make(chan struct{}),
	}
}

// Admitted returns the number of runs that are running or waiting.
func (l *Launcher) Admitted() int { return len(l.admitted) }

// Launch reserves room for a run and calls claim, which adds the run's entry to the history. The run is
// queued if the claim may have been applied, even if it returned an error.
func (l *Launcher) Launch(e Execution, claim func() (maybeApplied bool, _ error)) error {
	select {
	case <-l.closed:
		return stream.Errorf(stream.CodeUnavailable, "The node is shutting down.")
	default:
	}
	select {
	case l.admitted <- struct{}{}:
	default:
		return stream.Errorf(stream.CodeLimitExceeded, "This node has %d %s running or waiting. Try again later.", l.cfg.MaxAdmitted, l.cfg.Runs)
	}
	maybeApplied, err := claim()
	if maybeApplied {
		l.queue <- e
	} else {
		<-l.admitted
	}
	return err
}

// Serve executes runs until ctx ends, and waits until they are recorded. It calls [Run] with the service's
// loops meanwhile. Serve may be called only once, so it must not be such a loop itself.
func (l *Launcher) Serve(ctx context.Context, loops ...func(context.Context)) {
	// recording outlives ctx, so that interrupted runs need not wait for their leases to expire.
	recording, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	var runs sync.WaitGroup
	runs.Go(supervise.Func(ctx, func() { Run(ctx, loops...) }))
	for {
		select {
		case e := <-l.queue:
			runs.Go(supervise.Func(ctx, func() {
				defer func() { <-l.admitted }()
				_ = supervise.Run(ctx, func(ctx context.Context) error { // after a panic, the run's lease expires
					l.run(ctx, recording, e)
					return nil
				})
			}))
		case <-ctx.Done():
			close(l.closed)
			grace := time.AfterFunc(shutdownGrace, supervise.Func(ctx, stop))
			runs.Wait()
			grace.Stop()
			return
		}
	}
}

func (l *Launcher) run(node, recording context.Context, e Execution) {
	if !e.Begin(recording) {
		return
	}
	ctx, cancel := context.WithCancelCause(node)
	var watcher sync.WaitGroup
	watcher.Go(supervise.Func(ctx, func() { l.watch(ctx, e, cancel) }))
	err := l.execute(ctx, e)
	cancel(nil)
	watcher.Wait()
	if err != nil && !errors.Is(err, ErrStopped) && node.Err() != nil && !supervise.IsPanic(err) {
		err = ErrShutdown
	}
	e.Finish(recording, err)
}

// execute waits for the run's turn and executes it. If the run is cut short, the error is the reason.
func (l *Launcher) execute(ctx context.Context, e Execution) error {
	select {
	case l.running <- struct{}{}:
		defer func() { <-l.running }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	err := supervise.Run(ctx, e.Execute)
	if supervise.IsPanic(err) {
		return ErrPanicked
	}
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return err
}

// watch renews a run's lease, and cancels the run when a user stops it. If the lease cannot be renewed,
// it cancels the run well before other nodes may start the next.
func (l *Launcher) watch(ctx context.Context, e Execution, cancel context.CancelCauseFunc) {
	safe := l.cfg.Lease * 3 / 4
	expiry := time.AfterFunc(safe, supervise.Func(ctx, func() { cancel(ErrLeaseLost) }))
	defer expiry.Stop()
	for renewed := time.Now(); retry.Sleep(ctx, PollInterval); {
		begun := time.Now()
		switch err := e.Check(ctx); {
		case errors.Is(err, ErrStopped), errors.Is(err, ErrLeaseLost):
			cancel(err)
		case err == nil && begun.Sub(renewed) >= l.cfg.Lease/6 && e.Renew(ctx) == nil:
			renewed = begun
			expiry.Reset(safe - time.Since(begun))
		}
	}
}
