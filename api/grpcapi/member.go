package grpcapi

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/api/grpcapi/internal/flow"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/core/localread"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

var errShardEnded = errors.New("all records of the shard have been sent")

// member is a subscription in a sharedCall.
type member struct {
	call *sharedCall
	id   uint64
	as   broker.Resource

	woken    atomic.Bool // it is in call.woken
	handed   atomic.Bool // to a worker, a sweep or the queue of one
	begun    atomic.Bool
	starving atomic.Bool // the loop has found too little credit

	mu        sync.Mutex
	over      error                   // why it must end
	interrupt context.CancelCauseFunc // of its worker, or nil

	// These belong to the member's holder, which is the loop unless handed is set.
	pusher[*broker.Subscription]

	start     *runnelv1.SubscribeStart // nil once it has begun
	silent    int                      // reviews since its last message
	rested    *time.Timer              // wakes it when its rate limit allows a read; may be nil
	charged   bool                     // it has memory for a worker that waits
	pollsFrom string                   // the node that it polls for lack of that memory, or ""
	polled    bool                     // its poll has caught up, so it reads again at the next review
	unswept   bool                     // it replays, and no sweep would take it
	nextPack  stream.Position          // of its next block, if a sweep has found that out
	passed    int                      // how many passes of a sweep have gone by without it

	// Only the loop uses these.
	counted, removed bool
}

// wake has the loop look at the member. It never blocks.
func (m *member) wake() {
	if m.woken.Swap(true) {
		return
	}
	c := m.call
	c.mu.Lock()
	c.woken = append(c.woken, m)
	c.mu.Unlock()
	c.signal.Notify()
}

// handBack returns a held member to the loop.
func (m *member) handBack() {
	m.handed.Store(false)
	m.wake()
}

// grant adds credit. The flag is set before the credit is checked, so no grant is missed.
func (m *member) grant(bytes uint64) {
	if m.credit.Add(bytes); m.starving.Load() {
		m.wake()
	}
}

func (m *member) hasCredit() bool { return m.credit.Left() >= max(1, m.need) }

// fail ends the member soon. Any goroutine may call it, and the first reason counts.
func (m *member) fail(why error) {
	m.mu.Lock()
	if m.over == nil {
		m.over = why
	}
	interrupt := m.interrupt
	m.mu.Unlock()
	if interrupt != nil {
		interrupt(why)
	}
	m.wake()
}

func (m *member) failure() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.over
}

// serve sends what is in memory, or finds the member a holder. Only the loop calls it.
func (m *member) serve(share int) {
	c := m.call
	if why := m.failure(); why != nil {
		c.remove(m, why)
		return
	}
	if m.sub == nil {
		c.streams[m.as.Stream]++
		m.counted = true
		c.prompt.add(m)
		return
	}
	if m.starving.Store(true); !m.hasCredit() {
		return
	}
	m.starving.Store(false)
	keepAlive := m.silent >= c.idleReviews
	if rest := m.sub.Rest(); rest > 0 {
		m.wakeAfter(rest)
		if keepAlive {
			m.check(m.send(nil, max(1, m.behind), m.sub.Idle(), held{}))
		}
		return
	}
	event, outcome := m.sub.TryNext(int(min(m.credit.Left(), uint64(share))))
	if outcome != localread.MustWait {
		m.waits, m.pollsFrom = false, ""
		m.discharge()
	}
	m.unswept = false
	switch outcome {
	case localread.CaughtUp:
		if keepAlive || !m.told || m.behind > 0 {
			m.check(m.send(nil, 0, m.sub.Idle(), held{}))
		}
	case localread.News:
		if !m.sendLocal(event, nil) {
			c.prompt.add(m)
		} else if event.MillisBehind > 0 || m.need > 0 {
			m.wake()
		}
	case localread.Stored:
		if c.streams[m.as.Stream] < leastSweep || !c.sweepOf(m).add(m, c.streams[m.as.Stream]) {
			m.unswept = true
			c.bulk.add(m)
		}
	case localread.MustWait:
		if !m.polled {
			c.queueFor(m.pollsFrom).add(m)
		}
	}
}

func (m *member) wakeAfter(d time.Duration) {
	if m.rested == nil {
		m.rested = time.AfterFunc(d, m.wake)
	} else {
		m.rested.Reset(d)
	}
}

// sendLocal sends an event for which no memory was reserved. It returns false if the event is too large
// for that, and must be read again by a worker.
func (m *member) sendLocal(event broker.SubscriptionEvent, arena *borrow.Arena) bool {
	bytes, largest := flow.Sizes(event.Blocks)
	if m.block = largest; bytes > 2*pushBytes {
		m.sub.Rewind(m.at)
		m.waits = false
		return false
	}
	p := pushed{SubscriptionEvent: event, held: held{arena: arena}}
	m.check(m.sendAll(&p))
	if m.waits = false; p.Ended {
		m.fail(errShardEnded)
	}
	return true
}

func (m *member) check(err error) {
	if err != nil {
		m.fail(err)
	}
}

// Send implements pushSink.
func (m *member) Send(response *runnelv1.SubscribeResponse) error {
	return m.call.out.add(&runnelv1.ShardEvent{Id: m.id, Event: &runnelv1.ShardEvent_Response{Response: response}})
}

// push implements pushSink. The outbox paces the messages of all members together.
func (m *member) push(p wire.Push, blocks []broker.ReadBlock, of held) (time.Time, error) {
	m.loans = slices.DeleteFunc(m.loans, func(l *loan) bool { return l == of.loan })
	m.call.out.push(m.id, p, blocks, of)
	m.silent = 0
	return time.Time{}, nil
}

// close releases all that the member holds.
func (m *member) close() {
	m.removed = true
	if m.sub != nil {
		m.sub.Close()
	}
	if m.rested != nil {
		m.rested.Stop()
	}
	m.discharge()
	m.call.service.members.Release(memberBytes)
}
