// Package groupmember is a node's membership in a consumer group, for services that process each shard
// on one node at a time. A [Member] schedules heartbeats, tracks one worker for each leased shard, and
// stops the workers when the session expires.
//
// The service sends the heartbeats itself, through the client or the broker. Its Beat does this:
//
//	held, sent := m.Held(), time.Now()
//	granted, next, err := heartbeat(held)    // return on error
//	m.Renew(ctx, sent)
//	for _, w := range m.Revoked(granted) {   // stop w; it calls m.Hurry when it has ended
//	}
//	for shard, lease := range granted {
//		m.Start(shard, lease, newWorker)
//	}
//
// A Member has no goroutine between heartbeats, so a node can be in thousands of idle groups.
package groupmember

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
)

// UntilHurried is what Beat returns while the node is outside the group. The Member then has no timer.
const UntilHurried time.Duration = math.MaxInt64

// Worker processes one shard under one lease.
type Worker interface {
	// Ended reports whether the worker has stopped for good. It must not block.
	Ended() bool
}

// Member holds leases of type L, which must differ whenever their epochs do. Set its exported fields
// before the first use. Only Beat and the argument of Run may call Renew and EndSession; the other
// methods are safe for concurrent use.
type Member[L comparable, W Worker] struct {
	// Session is the session timeout that the heartbeats ask for.
	Session time.Duration
	// Beat sends one heartbeat and returns the time until the next. Calls never overlap.
	Beat func(context.Context) (next time.Duration, err error)
	// Retry returns the time until the next heartbeat after Beat has failed or panicked so often in a row.
	Retry func(ctx context.Context, failures int, err error) time.Duration
	// Expire must cancel the Workers without waiting for them. It is called by the time that the
	// coordinator may give their shards to another node.
	Expire func()

	wake   atomic.Pointer[context.CancelFunc] // ends the wait for the next heartbeat
	expiry *time.Timer

	mu      sync.Mutex
	expires time.Time
	shards  map[string]holding[L, W]
}

type holding[L, W any] struct {
	lease  L
	worker W
}

// Run calls Beat once, and then keeps calling it in the background. When ctx has ended, it calls leave
// instead, which should stop the workers, call EndSession and leave the group.
func (m *Member[L, W]) Run(ctx context.Context, leave func()) { m.run(ctx, 0, leave) }

func (m *Member[L, W]) run(ctx context.Context, failures int, leave func()) {
	if ctx.Err() != nil {
		leave()
		return
	}
	due, wake := context.WithCancel(ctx)
	m.wake.Store(&wake) // before the heartbeat, which sees the workers that have ended until now
	next := m.Session
	defer func() { // also after a panic, or leave would never be called
		var timer *time.Timer
		if next != UntilHurried {
			timer = time.AfterFunc(next, supervise.Func(ctx, wake))
		}
		context.AfterFunc(due, supervise.Func(ctx, func() {
			if timer != nil {
				timer.Stop()
			}
			m.run(ctx, failures, leave)
		}))
	}()
	err := supervise.Call(ctx, func() (err error) {
		next, err = m.Beat(ctx)
		return err
	})
	if err == nil {
		failures = 0
		return
	}
	failures++
	next = m.Retry(ctx, failures, err)
}

// Hurry makes the next heartbeat come at once.
func (m *Member[L, W]) Hurry() {
	if wake := m.wake.Load(); wake != nil { // otherwise the first heartbeat has not begun
		(*wake)()
	}
}

// Renew records that the coordinator has received a heartbeat that was sent at the given time. The
// session counts from then and not from the response, so it ends here no later than at the coordinator.
func (m *Member[L, W]) Renew(ctx context.Context, sent time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.EndSession()
	m.expires = sent.Add(m.Session)
	m.expiry = time.AfterFunc(time.Until(m.expires), supervise.Func(ctx, m.Expire))
}

// EndSession releases the timer of Renew. The workers must have been stopped.
func (m *Member[L, W]) EndSession() {
	if m.expiry != nil {
		m.expiry.Stop()
	}
}

// Start calls start for a shard that has no worker, unless the session has expired. It holds a lock
// meanwhile, so that Expire misses no worker. Therefore start must not block, and of m's methods it may
// call only Hurry.
func (m *Member[L, W]) Start(shard string, lease L, start func() W) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, taken := m.shards[shard]; taken || !time.Now().Before(m.expires) {
		return
	}
	if m.shards == nil {
		m.shards = map[string]holding[L, W]{}
	}
	m.shards[shard] = holding[L, W]{lease, start()}
}

// Held forgets the workers that have ended, and returns the leases of the others. The coordinator
// grants a lease that a heartbeat omits anew, with its latest checkpoint.
func (m *Member[L, W]) Held() (held []L) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for shard, h := range m.shards {
		if h.worker.Ended() {
			delete(m.shards, shard)
		} else {
			held = append(held, h.lease)
		}
	}
	return held
}

// Revoked returns the workers whose leases are not among those granted. Both maps are keyed by shard.
func (m *Member[L, W]) Revoked(granted map[string]L) map[string]W {
	m.mu.Lock()
	defer m.mu.Unlock()
	revoked := map[string]W{}
	for shard, h := range m.shards {
		if lease, ok := granted[shard]; !ok || lease != h.lease {
			revoked[shard] = h.worker
		}
	}
	return revoked
}

// Workers returns all workers by shard, including those that have ended since the last call of Held.
func (m *Member[L, W]) Workers() map[string]W { return m.Revoked(nil) }

// Forget frees a shard for another worker at once. The caller must wait for the old one before it calls Start.
func (m *Member[L, W]) Forget(shard string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.shards, shard)
}
