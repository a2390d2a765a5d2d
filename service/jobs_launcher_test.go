package service_test

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/stream"
)

// entry is a run that takes five minutes.
type entry struct {
	panics, unclaimed bool
	check             error // the result of Check
	renewals          atomic.Int32
	ended             chan error
}

func (e *entry) Begin(context.Context) bool            { return !e.unclaimed }
func (e *entry) Check(context.Context) error           { return e.check }
func (e *entry) Renew(context.Context) error           { e.renewals.Add(1); return nil }
func (e *entry) Finish(_ context.Context, cause error) { e.ended <- cause }

func (e *entry) Execute(ctx context.Context) error {
	if e.panics {
		panic("planted")
	}
	return retry.Wait(ctx, 5*time.Minute-time.Millisecond)
}

func (e *entry) launch(l *jobs.Launcher) error {
	e.ended = make(chan error, 1)
	return l.Launch(e, func() (bool, error) { return true, nil })
}

// serve returns a Launcher that runs one run at a time, and shuts down after 8 minutes.
func serve(t *testing.T) *jobs.Launcher {
	var supervisor supervise.Supervisor
	supervisor.Configure(supervise.Config{Logger: slog.New(slog.DiscardHandler)})
	ctx, cancel := context.WithTimeout(supervisor.Service(supervise.Crawlers).Context(t.Context()), 8*time.Minute)
	t.Cleanup(cancel)
	l := jobs.NewLauncher(jobs.LauncherConfig{Runs: "runs", MaxRunning: 1, MaxAdmitted: 2, Lease: time.Minute})
	go l.Serve(ctx)
	return l
}

func TestEndsOfARun(t *testing.T) {
	for name, c := range map[string]struct {
		entry    *entry
		cause    error
		after    time.Duration
		renewals int32
	}{
		"completed":  {&entry{}, nil, 5*time.Minute - time.Millisecond, 29},
		"stopped":    {&entry{check: jobs.ErrStopped}, jobs.ErrStopped, jobs.PollInterval, 0},
		"taken over": {&entry{check: jobs.ErrLeaseLost}, jobs.ErrLeaseLost, jobs.PollInterval, 0},
		"cut off":    {&entry{check: errors.New("no leader")}, jobs.ErrLeaseLost, 45 * time.Second, 0},
		"panicked":   {&entry{panics: true}, jobs.ErrPanicked, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				if err := c.entry.launch(serve(t)); err != nil {
					t.Fatal(err)
				}
				if cause := <-c.entry.ended; !errors.Is(cause, c.cause) || time.Since(began) != c.after || c.entry.renewals.Load() != c.renewals {
					t.Errorf("it ended with %v after %v and %d renewals", cause, time.Since(began), c.entry.renewals.Load())
				}
			})
		})
	}
}

func TestLauncherLimitsItsRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, unclaimed, first, second := serve(t), &entry{unclaimed: true}, &entry{}, &entry{}
		for _, e := range []*entry{unclaimed, first, second} {
			if err := e.launch(l); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		if err := new(entry).launch(l); stream.CodeOf(err) != stream.CodeLimitExceeded {
			t.Errorf("a third run got %v", err)
		}
		// The second run waits for the first, so it cannot complete before the shutdown.
		if a, b := <-first.ended, <-second.ended; a != nil || !errors.Is(b, jobs.ErrShutdown) || len(unclaimed.ended) > 0 {
			t.Errorf("the runs ended with %v and %v, and %d without a claim", a, b, len(unclaimed.ended))
		}
		synctest.Wait()
		if err := new(entry).launch(l); stream.CodeOf(err) != stream.CodeUnavailable || l.Admitted() != 0 {
			t.Errorf("after the shutdown, a run got %v and %d are admitted", err, l.Admitted())
		}
	})
}
