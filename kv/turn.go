package kv

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/runnel-io/runnel/cluster"
)

// claimTimeout bounds how long a writer that has crashed or stalled delays the others.
const claimTimeout = time.Second

// Turn schedules a read-modify-write loop so that writers of a hot key neither waste their commits nor
// starve. It is advisory: only a transaction's conditions make an update safe.
//
// Writers on one node take turns in arrival order. That is not enough across nodes, where the
// leader's own writers would win every race. A writer that loses a conflict therefore claims its
// keys on the leader, which holds back the reads of other turns until the writer is done.
//
// A Turn is not safe for concurrent use.
type Turn struct {
	store     *Store
	partition Partition
	keys      [][]byte
	ticket    *ticket
	claim     uint64 // the ID of the claim, or 0
	claimedAt time.Time
}

// TakeTurn waits until this node's earlier turns on any of the keys are done. The caller must call Done.
func (s *Store) TakeTurn(ctx context.Context, p Partition, keys [][]byte) (*Turn, error) {
	t, err := s.turns.enter(ctx, p, keys)
	if err != nil {
		return nil, err
	}
	return &Turn{store: s, partition: p, keys: keys, ticket: t}, nil
}

// Lookup is [Store.Lookup] of the turn's keys.
func (t *Turn) Lookup(ctx context.Context, unchanged ...Condition) ([]Item, error) {
	return t.store.lookup(ctx, lookupRequest{Partition: t.partition, Keys: t.keys, Unchanged: unchanged, Yield: t.claim == 0})
}

// Lost records that a commit failed its conditions, and waits until the next attempt has priority.
func (t *Turn) Lost(ctx context.Context) {
	if t.claim != 0 && time.Since(t.claimedAt) < claimTimeout {
		return
	}
	t.claim = rand.Uint64() | 1
	t.sendClaim(ctx, t.keys)
	t.claimedAt = time.Now()
}

// Done ends the turn.
func (t *Turn) Done() {
	if t.claim != 0 {
		ctx, cancel := context.WithTimeout(t.store.cluster.Context(), claimTimeout)
		defer cancel()
		t.sendClaim(ctx, nil)
	}
	t.store.turns.leave(t.ticket)
}

// sendClaim ignores errors: a writer without a claim only has worse odds, and a claim expires.
func (t *Turn) sendClaim(ctx context.Context, keys [][]byte) {
	if group, exists, _ := t.store.findGroup(ctx, t.partition); exists {
		_, _ = atLeader(ctx, t.store, group, callClaim, claimRequest{t.partition, t.claim, keys})
	}
}

type claimRequest struct {
	Partition Partition `json:"partition"`
	ID        uint64    `json:"id"`
	Keys      [][]byte  `json:"keys"` // none to release the claim
}

func (s *Store) serveClaim(ctx context.Context, req claimRequest) (cluster.Empty, error) {
	id := req.ID
	if held, ok := s.claimed.LoadAndDelete(id); ok {
		s.claims.leave(held.(*ticket))
	}
	if len(req.Keys) == 0 {
		return cluster.Empty{}, nil
	}
	t, err := s.claims.enter(ctx, req.Partition, req.Keys)
	if err != nil {
		return cluster.Empty{}, err
	}
	s.claimed.Store(id, t)
	time.AfterFunc(claimTimeout, func() {
		s.claimed.CompareAndDelete(id, t)
		s.claims.leave(t)
	})
	return cluster.Empty{}, nil
}

// keyQueue keeps a first-in, first-out queue for each key. A ticket joins the queues of all its keys
// at once and waits only for older tickets, so there are no deadlocks. A waiter that gives up lets
// its successor in early, which costs at most a conflict.
type keyQueue struct {
	mu   sync.Mutex
	last map[queuedKey]*ticket
}

type queuedKey struct {
	partition Partition
	key       string
}

type ticket struct {
	keys []queuedKey // nil once the ticket has left
	done chan struct{}
}

func (q *keyQueue) enter(ctx context.Context, p Partition, keys [][]byte) (*ticket, error) {
	t := &ticket{keys: make([]queuedKey, len(keys)), done: make(chan struct{})}
	var ahead []*ticket
	q.mu.Lock()
	if q.last == nil {
		q.last = map[queuedKey]*ticket{}
	}
	for i, k := range keys {
		t.keys[i] = queuedKey{p, string(k)}
		if last := q.last[t.keys[i]]; last != nil && last != t {
			ahead = append(ahead, last)
		}
		q.last[t.keys[i]] = t
	}
	q.mu.Unlock()
	if err := awaitAll(ctx, ahead); err != nil {
		q.leave(t)
		return nil, err
	}
	return t, nil
}

// leave may be called more than once.
func (q *keyQueue) leave(t *ticket) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if t.keys == nil {
		return
	}
	for _, k := range t.keys {
		if q.last[k] == t {
			delete(q.last, k)
		}
	}
	t.keys = nil
	close(t.done)
}

// holders returns the newest ticket of each key that has one.
func (q *keyQueue) holders(p Partition, keys [][]byte) (tickets []*ticket) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, k := range keys {
		if t := q.last[queuedKey{p, string(k)}]; t != nil {
			tickets = append(tickets, t)
		}
	}
	return tickets
}

func awaitAll(ctx context.Context, tickets []*ticket) error {
	for _, t := range tickets {
		select {
		case <-t.done:
		case <-ctx.Done():
			return errCanceled(ctx)
		}
	}
	return nil
}
