package consumer

import (
	"context"
	"sync"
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
	mu     sync.Mutex
	term   context.Context // ends with errLapsed at until; nil before the first heartbeat
	lapse  context.CancelCauseFunc
	until  time.Time
	expiry *time.Timer
}

// extend makes the leases certain until the given time. After a lapse, it starts a new term.
func (s *session) extend(until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.currentLocked() == nil {
		s.term, s.lapse = context.WithCancelCause(context.Background())
	}
	if s.expiry == nil {
		s.expiry = time.AfterFunc(time.Hour, func() { s.current() })
	}
	s.until = until
	s.expiry.Reset(time.Until(until))
}

// current returns the context of the current term, or nil if the leases are not certain.
func (s *session) current() context.Context {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.currentLocked()
}

// currentLocked reads the clock, because the timer of a process that was frozen may not have run yet.
func (s *session) currentLocked() context.Context {
	if s.term != nil && time.Until(s.until) <= 0 {
		s.lapse(errLapsed)
		s.term = nil
	}
	return s.term
}

func (s *session) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.expiry != nil {
		s.expiry.Stop()
	}
}
