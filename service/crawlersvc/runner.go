package crawlersvc

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/domain/crawler"
	"github.com/runnel-io/runnel/internal/domain/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/crawlersvc/internal/crawl"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxRunning    = 2   // on one node
	maxAdmitted   = 100 // running or waiting
	maxDuration   = 6 * time.Hour
	pollInterval  = time.Second
	shutdownGrace = 2 * time.Second // for recording that a crawl was interrupted
)

var (
	errStopped   = errors.New("the crawl was stopped")
	errLeaseLost = errors.New("the node lost contact with the cluster during the crawl; start the crawler again")
	errShutdown  = errors.New("the node shut down during the crawl; start the crawler again")
	errTooLong   = errors.New("the crawl took more than 6 hours; set SampleSize, or crawl fewer folders")
)

type crawlFunc func(context.Context, *crawler.Crawler) (crawler.Result, error)

// runner implements crawler.Runner.
type runner struct {
	store             *crawler.Store
	log               *slog.Logger
	crawl             crawlFunc
	admitted, running chan struct{} // semaphores
	jobs              chan job
	closed            chan struct{}
	ended             *prometheus.CounterVec
}

type job struct {
	id    crawler.ID
	crawl string
}

func newRunner(store *crawler.Store, log *slog.Logger, crawl crawlFunc) *runner {
	r := &runner{
		store: store, log: log, crawl: crawl, closed: make(chan struct{}),
		admitted: make(chan struct{}, maxAdmitted), running: make(chan struct{}, maxRunning), jobs: make(chan job, maxAdmitted),
		ended: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "runnel_crawls_total", Help: "Crawls that have ended on this node."}, []string{"state"}),
	}
	for _, state := range []string{crawler.Completed, crawler.Failed, crawler.Stopped} {
		r.ended.WithLabelValues(strings.ToLower(state))
	}
	store.Runner = r
	return r
}

func (*runner) Check(d *crawler.Definition) error { return crawl.Check(d) }

func (r *runner) Launch(id crawler.ID, crawlID string, claim func() error) error {
	select {
	case <-r.closed:
		return stream.Errorf(stream.CodeUnavailable, "The node is shutting down.")
	default:
	}
	select {
	case r.admitted <- struct{}{}:
	default:
		return stream.Errorf(stream.CodeLimitExceeded, "This node has %d crawls running or waiting. Try again later.", maxAdmitted)
	}
	err := claim()
	if err == nil || crawl.Transient(err) || errors.Is(err, context.Canceled) {
		r.jobs <- job{id, crawlID} // it finds out whether the claim was applied
	} else {
		<-r.admitted
	}
	return err
}

// serve runs jobs until ctx ends, and waits for them.
func (r *runner) serve(ctx context.Context) {
	// recording outlives ctx, so that interrupted crawls need not wait for their leases to expire.
	recording, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	var jobs sync.WaitGroup
	for {
		select {
		case j := <-r.jobs:
			jobs.Go(supervise.Func(ctx, func() {
				defer func() { <-r.admitted }()
				_ = supervise.Run(ctx, func(ctx context.Context) error { // after a panic, the crawl's lease expires
					r.run(ctx, recording, j)
					return nil
				})
			}))
		case <-ctx.Done():
			close(r.closed)
			grace := time.AfterFunc(shutdownGrace, supervise.Func(ctx, stop))
			jobs.Wait()
			grace.Stop()
			return
		}
	}
}

func (r *runner) run(node, recording context.Context, j job) {
	var c *crawler.Crawler
	if err := crawl.Retry(recording, func() (err error) {
		c, err = r.store.Get(recording, j.id)
		return err
	}); err != nil || !c.Holds(j.crawl) {
		return
	}
	ctx, cancel := context.WithCancelCause(node)
	var watcher sync.WaitGroup
	watcher.Go(supervise.Func(ctx, func() { r.watch(ctx, j, cancel) }))
	result, err := r.execute(ctx, c)
	cancel(nil)
	watcher.Wait()

	state := crawler.Failed
	switch {
	case err == nil:
		state = crawler.Completed
	case errors.Is(err, errStopped):
		state, result.Message = crawler.Stopped, ""
	case node.Err() != nil && !supervise.IsPanic(err):
		result.Message = errShutdown.Error()
	default:
		result.Message = strings.TrimSpace(err.Error() + "\n" + result.Message)
	}
	r.ended.WithLabelValues(strings.ToLower(state)).Inc()
	r.log.Info("a crawl has ended", "crawler", j.id.ARN(), "state", state, "detail", result.Message)
	if err := crawl.Retry(recording, func() error { return r.store.Finish(recording, j.id, j.crawl, state, result) }); err != nil {
		r.log.Warn("cannot record the end of a crawl", "crawler", j.id.ARN(), "error", err)
	}
}

// execute waits for its turn and crawls. If the crawl is cut short, the error is the reason.
func (r *runner) execute(ctx context.Context, c *crawler.Crawler) (result crawler.Result, err error) {
	select {
	case r.running <- struct{}{}:
		defer func() { <-r.running }()
	case <-ctx.Done():
		return result, context.Cause(ctx)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, maxDuration, errTooLong)
	defer cancel()
	err = supervise.Run(ctx, func(ctx context.Context) (err error) {
		result, err = r.crawl(ctx, c)
		return err
	})
	if supervise.IsPanic(err) {
		return result, errors.New("internal error; the node's log has the cause")
	}
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return result, err
}

// watch renews a crawl's lease, and cancels the crawl when a user stops it. If the lease cannot be renewed,
// it cancels the crawl well before other nodes may start the next.
func (r *runner) watch(ctx context.Context, j job, cancel context.CancelCauseFunc) {
	const safe = crawler.Lease * 3 / 4
	expiry := time.AfterFunc(safe, supervise.Func(ctx, func() { cancel(errLeaseLost) }))
	defer expiry.Stop()
	for renewed := time.Now(); retry.Sleep(ctx, pollInterval); {
		begun := time.Now()
		switch c, err := r.store.Get(ctx, j.id); {
		case err != nil:
		case !c.Holds(j.crawl):
			cancel(errLeaseLost)
		case c.Active().State == crawler.Stopping:
			cancel(errStopped)
		case begun.Sub(renewed) >= crawler.Lease/6 && r.store.Renew(ctx, j.id, j.crawl) == nil:
			renewed = begun
			expiry.Reset(safe - time.Since(begun))
		}
	}
}
