package runner

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
	"github.com/runnel-io/runnel/stream"
)

// stopGrace is how long a stopping application may take to commit, and then to deliver its output.
// Nothing is lost if that is not enough: the next start resumes from the last commit.
const stopGrace = 2 * time.Second

// failure is an error that another attempt would repeat. It stops the application.
type failure struct{ error }

func (f failure) Unwrap() error { return f.error }

// jobOf returns the job that does what one generation of an application requires, if anything.
func (r *Runner) jobOf(a app.Summary) *jobs.Job {
	if a.Status == app.Ready {
		return nil
	}
	g := &generation{runner: r, app: a, log: r.cfg.Logger.With("application", r.fullName(a.Key))}
	return &jobs.Job{
		ID: a.ID, Version: a.Generation, Partition: checkpoint.Partition(a.ID), Run: g.run,
		Logger: g.log, Warning: "cannot run a SQL application; will retry",
		BeforeRetry: func(ctx context.Context, err error) {
			if short, ok := errors.AsType[*shortage](err); ok {
				r.awaitMemory(ctx, a.ID, short)
			}
		},
	}
}

// generation is what a job remembers between its attempts.
type generation struct {
	runner     *Runner
	app        app.Summary
	log        *slog.Logger
	panics     int    // in a row
	stopReason string // set by a failure
}

func (g *generation) run(ctx context.Context) error {
	if g.stopReason == "" {
		began := time.Now()
		err := g.runner.attempt(ctx, g.app)
		for errors.Is(err, errHoldChanged) && ctx.Err() == nil {
			began = time.Now()
			err = g.runner.attempt(ctx, g.app)
		}
		p, hasPanicked := errors.AsType[*panicked](err)
		if time.Since(began) > jobs.HealthyAfter && (!hasPanicked || !p.starting) {
			g.panics = 0
		}
		if hasPanicked {
			if g.panics++; p.starting && g.panics >= maxStartPanics {
				err = failure{p}
			} else {
				g.runner.awaitRestart(ctx, g.app.ID, p, g.panics)
			}
		}
		f, failed := errors.AsType[failure](err)
		if !failed {
			return err
		}
		g.stopReason = f.Error()
		g.log.Error("stopping a SQL application", "reason", g.stopReason)
		a, err := g.runner.cfg.Apps.Get(ctx, g.app.Key)
		if err != nil {
			a = &app.Application{Summary: g.app} // logs under the default names
		}
		a.Logf(g.runner.cfg.Logs, "The application is stopping: %s", g.stopReason)
	}
	return g.runner.cfg.Apps.Stopped(ctx, g.app, g.stopReason)
}

func (r *Runner) attempt(ctx context.Context, seen app.Summary) error {
	lease, err := checkpoint.Acquire(ctx, r.cfg.KV, r.cfg.Keys, seen.ID, seen.Generation)
	if err != nil {
		return err
	}
	// The definition is read under the lease. Otherwise a slow node could run an application that
	// has been stopped, or create the checkpoint of a deleted one again.
	a, err := r.cfg.Apps.Get(ctx, seen.Key)
	switch {
	case stream.CodeOf(err) == stream.CodeNotFound || err == nil && a.ID != seen.ID:
		return lease.Delete(ctx)
	case err != nil || a.Generation != seen.Generation || a.Status == app.Ready:
		return err
	case a.Status == app.Stopping:
		r.awaitDelivery(ctx, a.ID, lease.Targets(), false)
		return r.cfg.Apps.Stopped(ctx, seen, "")
	case a.Status == app.Deleting:
		return r.remove(ctx, a, lease)
	}
	lease.CountEvents = r.cfg.FormatVersion() >= metadata.VersionStrictAuth
	return r.runUnlessHeld(ctx, a, lease)
}

func (r *Runner) remove(ctx context.Context, a *app.Application, lease *checkpoint.Lease) error {
	r.awaitDelivery(ctx, a.ID, lease.Targets(), false)
	last, err := loadSetup(ctx, lease)
	if last != nil {
		err = r.cfg.Source.Release(ctx, last.Definition.Input.Source, a.ID)
	}
	if _, unreadable := errors.AsType[failure](err); err != nil && !unreadable {
		return err
	}
	if err := lease.Delete(ctx); err != nil {
		return err
	}
	return r.cfg.Apps.Remove(ctx, a.Summary)
}

// awaitDelivery waits up to stopGrace until the targets that are queues, or else those that are
// streams, are empty or failing.
func (r *Runner) awaitDelivery(ctx context.Context, id string, targets []checkpoint.Target, queues bool) {
	ctx, cancel := context.WithTimeout(ctx, stopGrace)
	defer cancel()
	for _, t := range targets {
		for (t.Queue != "") == queues {
			bytes, problem, err := checkpoint.Backlog(ctx, r.cfg.KV, id, t)
			if err != nil || bytes == 0 || problem != "" || !retry.Sleep(ctx, settlePause) {
				break
			}
		}
	}
}

func (r *Runner) fullName(k app.Key) string { return r.cfg.Source.Home.Full(k.Realm, k.Name) }
