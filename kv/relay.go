package kv

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/shardput"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Streams is what the relay needs of the cluster's streams.
type Streams = shardput.Streams

// concurrentAttempts is how many outboxes of a group are worked on at once. Each holds a batch in
// memory.
const concurrentAttempts = 8

// relay runs a sender for each outbox of a group while this node leads it.
type relay struct {
	*replica

	attempts *semaphore.Weighted
	retries  *semaphore.Weighted // keeps half of the attempts for outboxes that are not failing
	secret   string              // makes producer IDs unpredictable, so that no client can put under them

	mu      sync.Mutex
	leading context.Context // ends with the leadership; nil while this node does not lead
	senders map[outboxID]*sender
	running sync.WaitGroup
}

func newRelay(r *replica) *relay {
	return &relay{
		replica: r, secret: rand.Text(),
		attempts: semaphore.NewWeighted(concurrentAttempts), retries: semaphore.NewWeighted(concurrentAttempts / 2),
	}
}

// run returns when the replica closes.
func (r *relay) run() {
	select {
	case <-r.store.haveStreams:
	case <-r.ctx.Done():
	}
	for r.ctx.Err() == nil {
		changed := r.group.Raft.Changed()
		var retry <-chan time.Time
		if leads, term := r.group.Raft.Leadership(); leads {
			r.lead(term)
			retry = time.After(time.Second) // in case that it could not start
		}
		select {
		case <-changed:
		case <-retry:
		case <-r.ctx.Done():
		}
	}
}

// lead relays events until this node no longer leads in term.
func (r *relay) lead(term uint64) {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	if r.group.Raft.Ready(ctx) != nil {
		return
	}
	r.setLeading(ctx) // before the outboxes are listed, so that none is missed
	defer func() {
		r.stopLeading()
		cancel()
		r.running.Wait()
	}()
	err := rowform.Scan(r.disk, rowform.Span(key.KVOutboxBounds(r.group.ID)), false, func(k, _ []byte) error {
		_, partition, name, err := key.ParseKVOutbox(k)
		if err == nil {
			r.wake([]outboxID{{Partition(partition), name}})
		}
		return err
	})
	if err != nil {
		r.store.log.Error("cannot list the outboxes of a key-value group; will retry", "group", r.group.ID, "error", r.readError(err))
		return
	}
	for ctx.Err() == nil {
		changed := r.group.Raft.Changed()
		if leads, now := r.group.Raft.Leadership(); !leads || now != term {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func (r *relay) setLeading(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leading, r.senders = ctx, map[outboxID]*sender{}
}

func (r *relay) stopLeading() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leading, r.senders = nil, map[outboxID]*sender{}
}

// wake makes the senders of these outboxes look for new events. It does not block.
func (r *relay) wake(outboxes []outboxID) {
	if len(outboxes) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	ctx := r.leading
	if ctx == nil {
		return
	}
	for _, id := range outboxes {
		if s := r.senders[id]; s != nil {
			select {
			case s.woken <- struct{}{}:
			default:
			}
			continue
		}
		s := newSender(r, id)
		r.senders[id] = s
		r.running.Go(func() { s.run(ctx) })
	}
}

// retire removes an idle sender, unless it has just been woken.
func (r *relay) retire(s *sender) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(s.woken) > 0 {
		return false
	}
	delete(r.senders, s.id)
	return true
}

// problem returns the error of the last attempt to deliver an outbox's events, or "".
func (r *relay) problem(id outboxID) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.senders[id]; s != nil {
		return s.problem
	}
	return ""
}

// pause waits for the attempts in progress, and lets none begin until resume is called.
func (r *relay) pause(ctx context.Context) (resume func(), err error) {
	if err := r.attempts.Acquire(ctx, concurrentAttempts); err != nil {
		return nil, stream.Wrap(stream.CodeUnavailable, err, "pause the outbox relay")
	}
	return sync.OnceFunc(func() { r.attempts.Release(concurrentAttempts) }), nil
}

// producer returns the ID under which this replica puts an outbox's new batches.
func (r *relay) producer(id outboxID) stream.ProducerID {
	sum := sha256.Sum256(append([]byte(r.secret), id.key(r.group.ID)...))
	return stream.ProducerID(sum[:])
}
