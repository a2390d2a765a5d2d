// Package supervise keeps the failures of services from stopping the node.
//
// Work runs in a scope, which its context carries: one call, one query, or one attempt of a
// background loop. A panic on any goroutine of a scope is logged, raises the service's alarm and
// cancels the scope, which then returns the panic as an error.
//
// Code in a scope must release what it holds with defer, and must cancel its goroutines before a
// deferred wait for them. A panic in storage or in a state machine is fatal; see Config.OnFatal.
//
// If a context belongs to no service, as in most unit tests, only Call and ErrFunc recover.
package supervise

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
)

const minBackoff, maxBackoff = time.Second, time.Minute

type scopeKey struct{}

type scope struct {
	monitor *Monitor
	cancel  context.CancelCauseFunc // nil for the root of a service, which cannot fail

	mu      sync.Mutex
	failure error
	ended   bool
}

func scopeOf(ctx context.Context) *scope {
	s, _ := ctx.Value(scopeKey{}).(*scope)
	return s
}

func monitorOf(ctx context.Context) *Monitor {
	if s := scopeOf(ctx); s != nil {
		return s.monitor
	}
	return nil
}

// fail cancels the scope, unless it has already failed or ended.
func (s *scope) fail(err error) {
	if s == nil || s.cancel == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure == nil && !s.ended {
		s.failure = err
		s.monitor.unwinding.Add(1)
		s.cancel(err)
	}
}

// end returns the failure of one of the scope's goroutines, or else err.
func (s *scope) end(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = true
	s.cancel(nil)
	if s.failure == nil {
		return err
	}
	s.monitor.unwinding.Add(-1)
	return s.failure
}

// Run calls f in a new scope, whose context ends when f returns. If f or another goroutine of the
// scope panics, Run returns a *Panic.
func Run(ctx context.Context, f func(context.Context) error) error {
	s := &scope{monitor: monitorOf(ctx)}
	ctx, s.cancel = context.WithCancelCause(ctx)
	if s.monitor == nil {
		return s.end(f(ctx))
	}
	return s.end(s.monitor.Call(func() error { return f(context.WithValue(ctx, scopeKey{}, s)) }))
}

// Retry calls Run until f returns nil or ctx ends. Each failure raises the alarm and doubles the
// pause before the next attempt, from a second to a minute.
func Retry(ctx context.Context, f func(context.Context) error) {
	m := monitorOf(ctx)
	for pause := minBackoff; ; pause = min(2*pause, maxBackoff) {
		began := time.Now()
		err := Run(ctx, f)
		if err == nil || ctx.Err() != nil {
			return
		}
		if m.Report(err); time.Since(began) > maxBackoff {
			pause = minBackoff
		}
		if !retry.Sleep(ctx, pause) {
			return
		}
	}
}

// Loop is Retry for work that can fail only by panicking. What follows it runs once, so that is the
// place for a service's final cleanup.
func Loop(ctx context.Context, f func(context.Context)) {
	Retry(ctx, func(ctx context.Context) error {
		defer monitorOf(ctx).track(scopeOf(ctx))()
		f(ctx)
		return nil
	})
}

// Call calls f and returns its panic as a *Panic. The scope of ctx continues.
func Call(ctx context.Context, f func() error) error { return monitorOf(ctx).Call(f) }

// Detach returns a context whose panics raise the alarm of the same service, but fail no scope.
func Detach(ctx context.Context) context.Context { return monitorOf(ctx).Context(ctx) }

// Report raises the alarm of the service that ctx belongs to.
func Report(ctx context.Context, err error) { monitorOf(ctx).Report(err) }

// Go runs Func(ctx, f) in a new goroutine.
func Go(ctx context.Context, f func()) { go Func(ctx, f)() }

// Func returns f for use on another goroutine or by a timer. Its panic fails the scope of ctx.
func Func(ctx context.Context, f func()) func() {
	s := scopeOf(ctx)
	if s == nil {
		return f
	}
	return func() {
		if err := s.monitor.Call(func() error { f(); return nil }); err != nil {
			s.fail(err)
		}
	}
}

// ErrFunc is Func for a function with an error, as in an errgroup. It also returns the panic.
func ErrFunc(ctx context.Context, f func() error) func() error {
	return func() (err error) {
		if panicked := Call(ctx, func() error { err = f(); return nil }); panicked != nil {
			scopeOf(ctx).fail(panicked)
			return panicked
		}
		return err
	}
}

// Handler returns a function that runs each call of f in its own scope of a service.
func Handler[Req, Resp any](m *Monitor, f func(context.Context, Req) (Resp, error)) func(context.Context, Req) (Resp, error) {
	return func(ctx context.Context, req Req) (resp Resp, err error) {
		err = Run(m.Context(ctx), func(ctx context.Context) (err error) {
			resp, err = f(ctx, req)
			return err
		})
		return resp, err
	}
}
