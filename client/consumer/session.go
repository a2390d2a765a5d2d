package consumer

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// errLapsed cancels the handlers of a member whose shards may be reassigned at any moment.
var errLapsed = stream.Errorf(stream.CodeFenced, "no heartbeat succeeded within the session timeout, so another member may get the shard")

// safePart returns how much of one of the coordinator's timeouts a member relies on. The rest allows
// for clocks that run at different rates, and for handlers to notice their cancellation.
func safePart(timeout time.Duration) time.Duration { return timeout - min(timeout/10, time.Second) }

// session tracks how long the member's leases are certain to last. The coordinator counts the session
// timeout from a heartbeat's arrival, so a member that counts from its sending is the first to give up.
// It is safe for concurrent use.
type session struct {
	term atomic.Pointer[term] // nil before the first heartbeat and after a lapse; every record reads it

	mu     sync.Mutex // orders extensions and lapses
	expiry *time.Timer
}

// term is a time without a lapse. It does not change; an extension replaces it by one with the same context.
type term struct {
	ctx   context.Context // ends with errLapsed at until
	lapse context.CancelCauseFunc
	until time.Time
}

// extend makes the leases certain until the given time. After a lapse, it starts a new term.
func (s *session) extend(until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := &term{until: until}
	if t := s.lapseIfDue(); t != nil {
		next.ctx, next.lapse = t.ctx, t.lapse
	} else {
		next.ctx, next.lapse = context.WithCancelCause(context.Background())
	}
	if s.term.Store(next); s.expiry == nil {
		s.expiry = time.AfterFunc(time.Hour, func() { s.current() })
	}
	s.expiry.Reset(time.Until(until))
}

// current returns the context of the current term, or nil if the leases are not certain. It reads the
// clock, because the timer of a process that was frozen may not have run yet.
func (s *session) current() context.Context {
	if t := s.term.Load(); t != nil && time.Until(t.until) > 0 {
		return t.ctx
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.lapseIfDue(); t != nil {
		return t.ctx
	}
	return nil
}

// lapseIfDue ends a term whose time is over, and returns the current one. s.mu is held.
func (s *session) lapseIfDue() *term {
	if t := s.term.Load(); t != nil && time.Until(t.until) <= 0 {
		t.lapse(errLapsed)
		s.term.Store(nil)
	}
	return s.term.Load()
}

func (s *session) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.expiry != nil {
		s.expiry.Stop()
	}
}
