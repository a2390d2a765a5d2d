package consumer

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// errAsked ends the reading of a shard that is asked back.
var errAsked = errors.New("the shard is being released")

// errGrace ends a handler that took too long then.
var errGrace = errors.New("the shard is being released and the handler's grace period has expired")

// errOverdue ends the work on a revoked shard that the coordinator will not wait for any longer.
var errOverdue = stream.Errorf(stream.CodeFenced, "the shard was revoked, and the cluster is about to reassign it")

// giveBack lets the handler finish its record, for at most the grace period. The lease lasts a little
// longer, for the last checkpoint.
func (r *reader) giveBack() {
	r.asked.Do(func() {
		r.stop()
		signal(r.c.dirty) // what is done must not wait for a handler that takes its time
		r.after(r.c.cfg.grace, func() {
			r.interrupt(errGrace)
			r.after(r.c.patience(), func() { r.lose(errGrace) })
		})
	})
}

// revoke gives the shard back, and ends all work on it before the coordinator may reassign it. The
// release timeout can only shrink, which it does if a node of an older version becomes the coordinator.
// Only the goroutine of Run calls it.
func (r *reader) revoke(revoked time.Time, release time.Duration) {
	if r.revoked.IsZero() {
		r.revoked = revoked
	} else if release >= r.release {
		return
	}
	r.release = release
	r.after(release-time.Since(r.revoked), func() { r.lose(errOverdue) })
	r.giveBack()
}

// after calls f when d has passed, unless the lease ends first.
func (r *reader) after(d time.Duration, f func()) {
	t := time.AfterFunc(d, f)
	context.AfterFunc(r.working, func() { t.Stop() })
}

// enter waits until a handler may run, and returns its context. It returns nil if the shard is to be
// released. The context ends with the lease, the grace period or the session's term.
func (r *reader) enter() context.Context {
	term := r.c.gate.pass(r.reading, r.lease.Shard)
	switch {
	case term == nil:
		return nil
	case term == r.term:
		return r.inTerm
	case r.term != nil && r.c.cfg.manual:
		r.lose(errLapsed)
		return nil
	}
	// The lease may survive a lapse, as it does when the whole cluster is down, and then the reader
	// continues without repeating records. With manual checkpoints it cannot: the cancellation may have
	// ended work on records whose handlers had returned.
	var cancel context.CancelCauseFunc
	r.term = term
	r.inTerm, cancel = context.WithCancelCause(r.handling)
	if r.c.cfg.manual {
		cancel = r.lose
	}
	if planted.On(planted.ConsumerOutlivesLease) {
		term = context.Background()
	}
	stop := context.AfterFunc(term, func() { cancel(errLapsed) })
	context.AfterFunc(r.inTerm, func() { stop() })
	return r.inTerm
}
