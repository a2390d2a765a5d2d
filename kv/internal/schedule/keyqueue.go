package schedule

import (
	"context"
	"sync"
)

// keyQueue keeps a first-in, first-out queue for each key. A ticket joins the queues of all its keys
// at once and waits only for older tickets, so there are no deadlocks. A waiter that gives up lets
// its successor in early, which costs at most a conflict.
type keyQueue struct {
	mu   sync.Mutex
	last map[queuedKey]*ticket
}

type queuedKey struct {
	partition string
	key       string
}

type ticket struct {
	keys []queuedKey // nil once the ticket has left
	done chan struct{}
}

func (q *keyQueue) enter(ctx context.Context, p string, keys [][]byte) (*ticket, error) {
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
func (q *keyQueue) holders(p string, keys [][]byte) (tickets []*ticket) {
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
			return Canceled(ctx)
		}
	}
	return nil
}
