package runner

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
)

// maxStateLimit keeps a snapshot within the size of a checkpoint's entry.
const maxStateLimit = 2 << 30

const minBufferBytes = 64 << 10

// budget limits the code and state of all applications on a node. Previews take memory from the same
// share, but must never cause an application to stop, so the budget keeps a total of its own.
type budget struct {
	share *memory.Share
	// running counts the sessions, and busy those that are in a step, in a commit or behind their source.
	running, busy atomic.Int64
	// compiling keeps applications that start together from each taking a part of the memory, and all failing.
	compiling sync.Mutex

	mu    sync.Mutex
	total int64 // of sizes
	sizes map[*session]int64
}

func newBudget(share *memory.Share) *budget {
	return &budget{share: share, sizes: map[*session]int64{}}
}

// resize records the size of a session, and reports whether it has grown.
func (b *budget) resize(s *session, bytes int64) bool {
	more := bytes - b.sizes[s]
	b.total += more
	b.share.Add(more)
	if b.sizes[s] = bytes; bytes == 0 {
		delete(b.sizes, s)
	}
	return more > 0
}

// compile compiles a session's code if it fits beside the applications that run already. Its error is a
// failure or a shortage.
func (b *budget) compile(s *session) (*engine.Program, error) {
	b.compiling.Lock()
	defer b.compiling.Unlock()
	var short *shortage
	program, err := s.app.Compile(func(bytes int64) bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		if total := b.total - b.sizes[s] + bytes; total > b.share.Capacity() {
			// A running application may have come from a node that is down for a moment.
			if total <= b.share.Max() || s.app.Status == app.Running && bytes <= b.share.Max() {
				short = &shortage{bytes: bytes}
			}
			return false
		}
		s.codeBytes = bytes
		b.resize(s, bytes)
		return true
	})
	if err == nil {
		return program, nil
	}
	b.set(s, 0)
	if short != nil {
		return nil, short
	}
	return nil, failure{err}
}

// hasRoom reports whether another session of that size fits now.
func (b *budget) hasRoom(bytes int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.total+bytes <= b.share.Capacity()
}

// set records the size of a session's code and state. While the node is over its limit, it stops the
// largest application, so that one that leaks cannot stop those that happen to grow after it.
// If other work holds the memory, that application only waits.
func (b *budget) set(s *session, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.resize(s, bytes) {
		return
	}
	for b.total > b.share.Capacity() {
		largest := s
		for other, size := range b.sizes {
			if size > b.sizes[largest] {
				largest = other
			}
		}
		if limit := b.share.Max(); b.total > limit {
			largest.abort(failure{fmt.Errorf("the applications on the node exceeded its limit of %d bytes of state and code, and this one was the largest, "+
				"with %d bytes; use shorter windows or fewer keys, or %s", limit, b.sizes[largest], memory.Remedy)})
		} else {
			largest.abort(&shortage{bytes: b.sizes[largest]})
		}
		b.resize(largest, 0)
	}
}

// bufferBytes returns the size of each of an application's buffers, if that many applications fill
// theirs. About eight lie between the source and a commit.
func (b *budget) bufferBytes(applications int64) int {
	return int(min(max(b.share.Max()/16/max(applications, 1), minBufferBytes), source.DefaultBufferBytes))
}

// resizeBuffers gives the session its share of the node's buffers. One that has caught up may get
// records at the same moment as all others, so it gets a larger share only once its engine is busy.
func (s *session) resizeBuffers(busy bool) {
	b := s.runner.budget
	if busy && !s.busy {
		s.holdBuffers()
	} else if s.busy && !busy {
		s.releaseBuffers()
	}
	sharing := &b.running
	if s.busy = busy; busy {
		sharing = &b.busy
	}
	s.bufferBytes = b.bufferBytes(sharing.Load())
}

// holdBuffers counts the session as busy until releaseBuffers. Its engine and its committer hold the
// buffers independently, and the session counts once while either does.
func (s *session) holdBuffers() {
	if s.bufferHolders.Add(1) == 1 {
		s.runner.budget.busy.Add(1)
	}
}

func (s *session) releaseBuffers() {
	if s.bufferHolders.Add(-1) == 0 {
		s.runner.budget.busy.Add(-1)
	}
}
