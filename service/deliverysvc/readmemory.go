package deliverysvc

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
)

const (
	// readsPerStream limits the reservations that one source stream holds or waits for, so that its
	// backlog neither fills the share nor makes other streams queue behind all of its shards.
	readsPerStream = 16
	// stalledAfter is when a read loses its reservation. It is then waiting for a leader or an object store.
	stalledAfter = time.Second
)

// readMemory divides the share service_reads among source streams. It is safe for concurrent use.
type readMemory struct {
	share *memory.Share

	mu      sync.Mutex
	streams map[string]*streamReads
}

type streamReads struct {
	slots *semaphore.Weighted
	parts *memory.Share // divides the slots among peers
	users int
}

func newReadMemory(share *memory.Share) *readMemory {
	return &readMemory{share: share, streams: map[string]*streamReads{}}
}

// reserve waits for the memory of one read. The caller must hold none, and must call release.
// Until it calls keep, the reservation expires after stalledAfter; keep reports whether it came in time.
func (m *readMemory) reserve(ctx context.Context, name string, bytes int64) (keep func() bool, release func(), err error) {
	slots := m.addUsers(name, 1).slots
	if err = slots.Acquire(ctx, 1); err == nil {
		if err = m.share.Acquire(ctx, bytes); err != nil {
			slots.Release(1)
		}
	}
	if err != nil {
		m.addUsers(name, -1)
		return nil, nil, err
	}
	free := sync.OnceFunc(func() {
		m.share.Release(bytes)
		slots.Release(1)
		m.addUsers(name, -1)
	})
	expiry := time.AfterFunc(stalledAfter, supervise.Func(ctx, free))
	return expiry.Stop, func() { expiry.Stop(); free() }, nil
}

// forward waits until a read of a stream may wait for peer, which is "" for a local read. The caller
// reserves next, and calls done when the read has ended. The reads for one peer get only a part of the
// share and of the stream's slots, so that a hung node does not hold up the shards of the others.
func (m *readMemory) forward(ctx context.Context, name, peer string, bytes int64) (done func(), err error) {
	if peer == "" {
		return func() {}, nil
	}
	ofSlots, err := m.addUsers(name, 1).parts.Forward(ctx, peer, 1)
	var ofShare memory.Forwarding
	if err == nil {
		ofShare, err = m.share.Forward(ctx, peer, bytes)
	}
	free := sync.OnceFunc(func() {
		ofShare.Done()
		ofSlots.Done()
		m.addUsers(name, -1)
	})
	if err != nil {
		free()
		return nil, err
	}
	expiry := time.AfterFunc(stalledAfter, supervise.Func(ctx, free)) // as the reservation does
	return func() { expiry.Stop(); free() }, nil
}

// addUsers returns a stream's slots, which exist for as long as they have users.
func (m *readMemory) addUsers(name string, n int) *streamReads {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.streams[name]
	if s == nil {
		s = &streamReads{slots: semaphore.NewWeighted(readsPerStream), parts: memory.NewShare(readsPerStream)}
		m.streams[name] = s
	}
	if s.users += n; s.users == 0 {
		delete(m.streams, name)
	}
	return s
}
