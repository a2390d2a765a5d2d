package memory

import (
	"container/list"
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// A write is in memory before the node knows its leader, so it cannot queue for a peer's part as a read
// does (see Forwarding). A busy peer may also rightly account for a whole share. So writes are limited
// only once their route has stalled:
//
//   - A route is a Raft group and the node that is taken for its leader. It has stalled if calls have
//     waited for it for StallAfter, and none was answered.
//   - What stalled calls hold does not count against their share, up to a third of its maximum. Other
//     calls therefore get memory even if a burst had filled the share before the stall was known.
//   - While stalled calls hold half of a share, further calls for stalled routes are rejected before
//     they are sent. That keeps them from taking the memory which the second rule has freed.

// StallAfter is longer than a busy leader pauses, and much shorter than an election takes.
const StallAfter = 500 * time.Millisecond

// callBytes is the least that a stalled call counts for, because of its goroutines.
const callBytes = 8 << 10

// hold is the context of a call that holds memory. The plan's mutex guards stalledWaits and onStall.
type hold struct {
	context.Context
	share        *Share
	bytes        int64
	outer        *hold // of the same call, in another share
	stalledWaits int
	onStall      func()
}

type holdKey struct{}

// Value implements context.Context.
func (h *hold) Value(key any) any {
	if key == (holdKey{}) {
		return h
	}
	return h.Context.Value(key)
}

// WithHold returns a context that tells BeginWait that its call holds bytes of a share. onStall may be
// nil. It is called at most once, when the call stalls, and must neither block nor use the plan.
func WithHold(ctx context.Context, share *Share, bytes int64, onStall func()) context.Context {
	outer, _ := ctx.Value(holdKey{}).(*hold)
	return &hold{Context: ctx, share: share, bytes: max(bytes, callBytes), outer: outer, onStall: onStall}
}

type routeKey struct {
	group uint32
	node  string
}

// route is the calls of one share that wait for one leader. The plan's mutex guards it.
type route struct {
	waits   list.List // of *Wait
	since   time.Time // from when calls have gone unanswered; zero if none has
	stalled bool
	used    bool // since the last check
	timer   *time.Timer
}

// Wait is a call's wait for another node. A nil Wait is that of a call which holds no memory.
type Wait struct {
	hold    *hold
	route   *route
	place   *list.Element
	stalled bool
	outer   *Wait
}

// BeginWait records that the call of ctx is about to wait for node as the leader of a group, or for an
// election if node is "". It fails with stream.CodeOverloaded if the call must not be sent. Otherwise the
// caller must call End. It is not for calls that the leader holds on purpose, such as long polls.
func BeginWait(ctx context.Context, group uint32, node string) (*Wait, error) {
	var last *Wait
	for h, _ := ctx.Value(holdKey{}).(*hold); h != nil; h = h.outer {
		w := h.begin(routeKey{group, node})
		if w == nil {
			err := errStalled(group, node)
			last.End(err)
			return nil, err
		}
		w.outer, last = last, w
	}
	return last, nil
}

func errStalled(group uint32, node string) error {
	if node == "" {
		return stream.Errorf(stream.CodeOverloaded, "group %d has no leader, and too many calls are waiting for one; retry with backoff", group)
	}
	return stream.Errorf(stream.CodeOverloaded, "node %s, which leads group %d, does not respond, and too many calls are waiting for it; retry with backoff", node, group)
}

// begin returns nil if the call is rejected.
func (h *hold) begin(key routeKey) *Wait {
	s := h.share
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	r := s.routes[key]
	if r == nil {
		if s.routes == nil {
			s.routes = map[routeKey]*route{}
		}
		r = &route{}
		r.timer = time.AfterFunc(StallAfter, func() { s.checkRoute(key, r) })
		s.routes[key] = r
	}
	// A route without calls admits one, whose answer shows that it works again.
	if r.stalled && r.waits.Len() > 0 && h.stalledWaits == 0 && s.stalled+h.bytes > s.plainCapacity()/2 {
		s.shortages++
		return nil
	}
	w := &Wait{hold: h, route: r}
	w.place, r.used = r.waits.PushBack(w), true
	if r.since.IsZero() {
		r.since = time.Now()
	}
	if r.stalled {
		w.stall()
		s.plan.wake()
	}
	return w
}

// stall counts the call's memory as stalled, once however many routes it waits for.
func (w *Wait) stall() {
	if w.stalled {
		return
	}
	h := w.hold
	w.stalled = true
	if h.stalledWaits++; h.stalledWaits == 1 {
		h.share.stalled += h.bytes
	}
	if h.onStall != nil {
		h.onStall()
		h.onStall = nil
	}
}

// checkRoute runs at least every StallAfter until the route is out of use. One timer thus serves all calls.
func (s *Share) checkRoute(key routeKey, r *route) {
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	if !r.used && r.waits.Len() == 0 {
		delete(s.routes, key)
		return
	}
	r.used = false
	next := StallAfter
	if !r.stalled && !r.since.IsZero() {
		if left := StallAfter - time.Since(r.since); left > 0 {
			next = left
		} else {
			r.stalled = true
			for e := r.waits.Front(); e != nil; e = e.Next() {
				e.Value.(*Wait).stall()
			}
			s.plan.wake()
		}
	}
	r.timer.Reset(next)
}

// End ends the wait with the call's result. Success, and any error that the leader must have decided,
// show that the route works.
func (w *Wait) End(err error) {
	answered := isAnswer(err)
	for ; w != nil; w = w.outer {
		w.end(answered)
	}
}

func isAnswer(err error) bool {
	if err == nil {
		return true
	}
	code := stream.CodeOf(err)
	return code != stream.CodeUnavailable && code != stream.CodeUnknownOutcome && code != stream.CodeOverloaded &&
		!errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded)
}

func (w *Wait) end(answered bool) {
	h, r := w.hold, w.route
	h.share.plan.mu.Lock()
	defer h.share.plan.mu.Unlock()
	r.waits.Remove(w.place)
	if w.stalled {
		if h.stalledWaits--; h.stalledWaits == 0 {
			h.share.stalled -= h.bytes
		}
	}
	if answered {
		r.stalled, r.since = false, time.Time{}
		if r.waits.Len() > 0 {
			r.since = time.Now()
		}
	}
}

// headroom is how far the share may exceed its usual limits because of stalled calls.
func (s *Share) headroom() int64 { return min(s.stalled, s.max/3) }
