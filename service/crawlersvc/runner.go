package crawlersvc

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/lake/crawler"
	"github.com/runnel-io/runnel/service/crawlersvc/internal/crawl"
	"github.com/runnel-io/runnel/service/internal/jobs"
)

const (
	maxRunning  = 2   // on one node
	maxAdmitted = 100 // running or waiting
	maxDuration = 6 * time.Hour
)

var errTooLong = errors.New("the crawl took more than 6 hours; set SampleSize, or crawl fewer folders")

type crawlFunc func(context.Context, *crawler.Crawler) (crawler.Result, error)

// runner implements crawler.Runner.
type runner struct {
	store    *crawler.Store
	log      *slog.Logger
	logs     logsink.Sink // for the crawlers' owners; may be nil
	crawl    crawlFunc
	launcher *jobs.Launcher
	ended    *prometheus.CounterVec
}

func newRunner(store *crawler.Store, log *slog.Logger, logs logsink.Sink, crawl crawlFunc) *runner {
	r := &runner{
		store: store, log: log, logs: logs, crawl: crawl,
		launcher: jobs.NewLauncher(jobs.LauncherConfig{Runs: "crawls", MaxRunning: maxRunning, MaxAdmitted: maxAdmitted, Lease: crawler.Lease}),
		ended:    prometheus.NewCounterVec(prometheus.CounterOpts{Name: "runnel_crawls_total", Help: "Crawls that have ended on this node."}, []string{"state"}),
	}
	for _, state := range []string{crawler.Completed, crawler.Failed, crawler.Stopped} {
		r.ended.WithLabelValues(strings.ToLower(state))
	}
	store.Runner = r
	return r
}

func (*runner) Check(d *crawler.Definition) error { return crawl.Check(d) }

func (r *runner) Launch(id crawler.ID, crawlID string, claim func() error) error {
	return r.launcher.Launch(&execution{runner: r, id: id, crawlID: crawlID}, func() (bool, error) {
		err := claim()
		return err == nil || crawl.Transient(err) || errors.Is(err, context.Canceled), err
	})
}

// execution implements jobs.Execution for an entry of Crawler.Crawls.
type execution struct {
	*runner
	id      crawler.ID
	crawlID string
	crawler *crawler.Crawler // set by Begin
	result  crawler.Result   // set by Execute
}

func (e *execution) Begin(ctx context.Context) bool {
	err := crawl.Retry(ctx, func() (err error) {
		e.crawler, err = e.store.Get(ctx, e.id)
		return err
	})
	return err == nil && e.crawler.Holds(e.crawlID)
}

func (e *execution) Execute(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, maxDuration, errTooLong)
	defer cancel()
	if e.result, err = e.crawl(ctx, e.crawler); err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (e *execution) Check(ctx context.Context) error {
	switch c, err := e.store.Get(ctx, e.id); {
	case err != nil:
		return err
	case !c.Holds(e.crawlID):
		return jobs.ErrLeaseLost
	case c.Active().State == crawler.Stopping:
		return jobs.ErrStopped
	}
	return nil
}

func (e *execution) Renew(ctx context.Context) error { return e.store.Renew(ctx, e.id, e.crawlID) }

func (e *execution) Finish(ctx context.Context, cause error) {
	const again = " during the crawl; start the crawler again"
	state, result := crawler.Failed, e.result
	switch {
	case cause == nil:
		state = crawler.Completed
	case errors.Is(cause, jobs.ErrStopped):
		state, result.Message = crawler.Stopped, ""
	case errors.Is(cause, jobs.ErrShutdown):
		result.Message = cause.Error() + again
	case errors.Is(cause, jobs.ErrLeaseLost):
		result.Message = strings.TrimSpace(cause.Error() + again + "\n" + result.Message)
	default:
		result.Message = strings.TrimSpace(cause.Error() + "\n" + result.Message)
	}
	e.ended.WithLabelValues(strings.ToLower(state)).Inc()
	e.log.Info("a crawl has ended", "crawler", e.id.ARN(), "state", state, "detail", result.Message)
	logsink.Printf(e.logs, e.id.ARN(), "%s", strings.TrimSpace("Crawl "+e.crawlID+" has ended as "+state+". "+result.Message))
	if err := crawl.Retry(ctx, func() error { return e.store.Finish(ctx, e.id, e.crawlID, state, result) }); err != nil {
		e.log.Warn("cannot record the end of a crawl", "crawler", e.id.ARN(), "error", err)
	}
}
