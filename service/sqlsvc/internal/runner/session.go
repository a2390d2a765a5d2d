package runner

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
)

// timerSpacingMs separates steps without records. On arrival time each may cost a log entry.
const timerSpacingMs = 20

// idleStepInterval keeps Cursor.ReadMs current, so that a quiet source is not taken for an expired one.
const idleStepInterval = time.Hour

// session runs one definition under one lease.
type session struct {
	runner  *Runner
	app     *app.Application
	program *engine.Program
	log     *slog.Logger
	meter   *meter
	taps    *taps

	// stopping ends when the session should read no more input, and ctx when it must give up.
	stopping, ctx context.Context
	abort         context.CancelCauseFunc
	helpers       sync.WaitGroup
	committer     *committer
	started       atomic.Bool  // the session has completed a start or an update
	bufferHolders atomic.Int32 // see holdBuffers

	// The rest belongs to the goroutine that runs the engine.
	machine     *machine
	progress    checkpoint.Progress // after the last complete step
	key         *envelope.Ref       // encrypts the checkpoint; nil until the source has been encrypted
	codeBytes   int64               // the memory of program
	busy        bool
	bufferBytes int // see resizeBuffers
}

// runSession runs an application until stopping ends, which is not an error.
func (r *Runner) runSession(stopping context.Context, a *app.Application, lease *checkpoint.Lease) (err error) {
	s := &session{runner: r, app: a, log: r.cfg.Logger.With("application", r.fullName(a.Key))}
	s.meter, s.taps = newMeter(s), newTaps()
	s.committer = newCommitter(s, lease)
	s.ctx, s.abort = context.WithCancelCause(context.WithoutCancel(stopping))
	var stop context.CancelFunc
	s.stopping, stop = context.WithCancel(s.ctx)
	defer stop()
	windDown := sync.OnceFunc(func() {
		stop()
		grace := time.AfterFunc(stopGrace, supervise.Func(s.ctx, func() { s.abort(context.DeadlineExceeded) }))
		context.AfterFunc(s.ctx, supervise.Func(s.ctx, func() { grace.Stop() }))
	})
	defer context.AfterFunc(stopping, supervise.Func(s.ctx, windDown))()

	r.budget.running.Add(1)
	s.resizeBuffers(true)
	err = supervise.Call(s.ctx, func() error { return s.run(lease) })
	s.resizeBuffers(false)
	r.budget.running.Add(-1)
	if s.ctx.Err() != nil {
		err = context.Cause(s.ctx) // err is only its consequence
	}
	windDown()
	supervise.Func(s.ctx, func() { // the cleanup below must also follow a panic
		if s.committer.flush() == nil {
			r.awaitDelivery(s.ctx, a.ID, s.queues(), true)
		}
	})()
	s.abort(context.Canceled)
	s.helpers.Wait()
	r.publish(a.ID, nil)
	r.budget.set(s, 0)
	if r.cfg.OnEnd != nil {
		r.cfg.OnEnd(s.meter.snapshot())
	}
	if short, ok := errors.AsType[*shortage](err); ok {
		short.activity = s.meter.snapshot()
	}
	err = s.markPanic(err)
	if stopping.Err() != nil {
		return nil
	}
	return err
}

// spawn runs f beside the engine. The session ends when f returns.
func (s *session) spawn(f func() error) {
	s.helpers.Go(supervise.Func(s.ctx, func() { s.abort(supervise.Call(s.ctx, f)) }))
}

func (s *session) run(lease *checkpoint.Lease) (err error) {
	if s.program, err = s.runner.budget.compile(s); err != nil {
		return err
	}
	s.runner.publish(s.app.ID, s)
	if err := s.open(lease); err != nil {
		return err
	}
	s.measure()
	// As on AWS, an application with a missing table or a malformed mapping reaches RUNNING.
	waitingForTable, err := s.loadTable()
	if err != nil {
		return err
	}
	if err := s.committer.flush(); err != nil {
		return err
	}
	s.resizeBuffers(false)
	s.retainSource()
	feed, err := s.newFeed()
	s.meter.report("input", err)
	s.helpers.Go(supervise.Func(s.ctx, s.reportStarted))
	if err != nil {
		<-s.stopping.Done()
		return nil
	}
	for pause := backoff(0); waitingForTable && pause.wait(s.stopping); {
		if waitingForTable, err = s.loadTable(); err != nil {
			return err
		}
	}
	s.taps.setFeed(feed)
	return s.process(feed)
}

func (s *session) reportStarted() {
	for pause := backoff(0); s.app.Status != app.Running; {
		s.started.Store(s.runner.cfg.Apps.Started(s.stopping, s.app.Summary) == nil)
		if s.started.Load() || !pause.wait(s.stopping) {
			return
		}
	}
}

func (s *session) newFeed() (*source.Feed, error) {
	used := s.program.UsedColumns()
	if slices.ContainsFunc(s.app.Outputs, func(o app.Output) bool { return s.showsAllColumns(o.Stream) }) {
		used = nil
	}
	rights := s.app.InputRights()
	return s.runner.cfg.Source.NewFeed(source.Config{
		Input: s.app.Input, ApplicationARN: s.app.ARN(), Used: used, ArrivalTime: s.app.Run.ArrivalTime,
		Cursor: s.progress.Cursor, TimeMs: s.progress.TimeMs, OnProcessed: s.meter.preprocessed,
		OnRecovered: func() { s.meter.report("input", nil) },
		Authorize:   func() error { return s.authorize(rights...) },
	})
}

// showsAllColumns reports whether a stream's rows include input columns that the code does not read.
func (s *session) showsAllColumns(stream string) bool {
	return stream == engine.ErrorStream || slices.Contains(s.app.Input.Streams(), stream)
}

// process passes batches to the engine until the session stops.
func (s *session) process(feed *source.Feed) error {
	var pause backoff
	var earliestMs int64
	for s.stopping.Err() == nil {
		timerMs := s.runner.cfg.Source.Now().Add(s.idleInterval(feed)).UnixMilli()
		if dueMs, ok := s.machine.instance.NextTimer(); ok {
			timerMs = min(timerMs, dueMs)
		}
		feed.SetBufferBytes(s.bufferBytes)
		batch, err := feed.Next(s.stopping, max(timerMs, earliestMs))
		if err == nil {
			pause = 0
		} else {
			if s.stopping.Err() != nil {
				break
			}
			s.meter.report("input", err)
			pause.wait(s.stopping)
			if batch = feed.Tick(); batch.Bound < timerMs {
				s.meter.behind(batch.BehindMs)
				continue
			}
		}
		if earliestMs = 0; batch.Records == 0 {
			earliestMs = batch.Bound + timerSpacingMs
		}
		if batch.Expired != nil {
			s.log.Warn("a SQL application may have missed records", "reason", batch.Expired.Message)
			s.app.Logf(s.runner.cfg.Logs, "The application may have missed records: %s", batch.Expired.Message)
		}
		s.meter.read(batch)
		s.resizeBuffers(true)
		s.taps.subscribe(s.machine.instance, batch.AllColumns)
		if err := s.execute(step{batch: batch, cursor: feed.Cursor(), snapshot: s.useKey(feed.Key())}); err != nil {
			return err
		}
		s.meter.finished()
		s.resizeBuffers(batch.BehindMs > 0)
	}
	return nil
}

// retainSource keeps a delivery stream from deleting the records that follow the last commit.
func (s *session) retainSource() {
	const interval = 10 * time.Second
	if s.app.Input.Source.Kind != app.Delivery {
		return
	}
	hold := s.runner.cfg.Source.NewHold(s.app.Input.Source, s.app.ID)
	s.helpers.Go(supervise.Func(s.ctx, func() {
		for ok := true; ok; ok = retry.Sleep(s.stopping, interval) {
			if err := hold.Move(s.stopping, s.committer.cursor()); s.stopping.Err() == nil {
				s.meter.report("input retention", err)
			}
		}
	}))
}
