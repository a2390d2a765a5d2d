package schedule

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// ClaimTimeout bounds how long a writer that has crashed or stalled delays the others.
const ClaimTimeout = time.Second

// Turns orders the writers of each key on one node. It is safe for concurrent use.
//
// That is not enough across nodes, where the leader's own writers would win every race. A writer that
// loses a conflict therefore claims its keys on the leader, which holds back the reads of other turns
// until the writer is done.
type Turns struct{ queue keyQueue }

// SendClaim calls [Claims.Set] on the leader. It may fail silently: a writer without a claim only has
// worse odds, and a claim expires.
type SendClaim func(ctx context.Context, partition string, id uint64, keys [][]byte)

// Turn is one writer's. It is not safe for concurrent use.
type Turn struct {
	Partition string
	Keys      [][]byte

	queue     *keyQueue
	ticket    *ticket
	send      SendClaim
	claim     uint64 // the ID of the claim, or 0
	claimedAt time.Time
}

// Take waits until the earlier turns on any of the keys are done.
func (ts *Turns) Take(ctx context.Context, partition string, keys [][]byte, send SendClaim) (Turn, error) {
	t, err := ts.queue.enter(ctx, partition, keys)
	return Turn{Partition: partition, Keys: keys, queue: &ts.queue, ticket: t, send: send}, err
}

// Len returns the number of keys that have turns.
func (ts *Turns) Len() int {
	ts.queue.mu.Lock()
	defer ts.queue.mu.Unlock()
	return len(ts.queue.last)
}

// Claimed reports whether the turn has claimed its keys, and so need not wait for other claims.
func (t *Turn) Claimed() bool { return t.claim != 0 }

// Claim waits until the turn has priority on the leader.
func (t *Turn) Claim(ctx context.Context) {
	if t.Claimed() && time.Since(t.claimedAt) < ClaimTimeout {
		return
	}
	t.claim = rand.Uint64() | 1
	t.send(ctx, t.Partition, t.claim, t.Keys)
	t.claimedAt = time.Now()
}

// Done ends the turn and releases its claim.
func (t *Turn) Done(ctx context.Context) {
	if t.Claimed() {
		ctx, cancel := context.WithTimeout(ctx, ClaimTimeout)
		defer cancel()
		t.send(ctx, t.Partition, t.claim, nil)
	}
	t.queue.leave(t.ticket)
}

// Claims is the leader's side of Turns. It is safe for concurrent use.
type Claims struct {
	queue keyQueue
	held  sync.Map // of *ticket, by ID
}

// Set releases the claim with that ID. If there are keys, it then claims them, after earlier claims.
func (c *Claims) Set(ctx context.Context, partition string, id uint64, keys [][]byte) error {
	if held, ok := c.held.LoadAndDelete(id); ok {
		c.queue.leave(held.(*ticket))
	}
	if len(keys) == 0 {
		return nil
	}
	t, err := c.queue.enter(ctx, partition, keys)
	if err != nil {
		return err
	}
	c.held.Store(id, t)
	time.AfterFunc(ClaimTimeout, func() {
		c.held.CompareAndDelete(id, t)
		c.queue.leave(t)
	})
	return nil
}

// Await waits for the claims that the keys have now.
func (c *Claims) Await(ctx context.Context, partition string, keys [][]byte) error {
	return awaitAll(ctx, c.queue.holders(partition, keys))
}
