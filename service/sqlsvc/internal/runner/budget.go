package runner

import (
	"fmt"
	"math"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
)

// maxStateLimit keeps a snapshot within the size of a checkpoint's entry.
const maxStateLimit = 2 << 30

const minBufferBytes = 64 << 10

func defaultMemory() int64 {
	if heap := debug.SetMemoryLimit(-1); heap < math.MaxInt64 { // a negative argument only reads it
		return heap / 3
	}
	return 1 << 30
}

// budget limits the state of all applications and previews on a node.
type budget struct {
	limit int64
	// running counts the sessions, and busy those that are in a step, in a commit or behind their source.
	running, busy atomic.Int64

	mu       sync.Mutex
	reserved int64 // by previews, which must never cause an application to stop
	total    int64 // of sizes
	sizes    map[*session]int64
}

func newBudget(limit int64) *budget { return &budget{limit: limit, sizes: map[*session]int64{}} }

// set records the size of a session's state. While the node is over its limit, it stops the
// largest application, so that one that leaks cannot stop those that happen to grow after it.
func (b *budget) set(s *session, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.total += bytes - b.sizes[s]
	if b.sizes[s] = bytes; bytes == 0 {
		delete(b.sizes, s)
	}
	for b.total > b.limit {
		largest := s
		for other, size := range b.sizes {
			if size > b.sizes[largest] {
				largest = other
			}
		}
		largest.abort(failure{fmt.Errorf("the applications on the node exceeded its limit of %d bytes of state, and this one was the largest, "+
			"with %d bytes; use shorter windows or fewer keys, or raise GOMEMLIMIT", b.limit, b.sizes[largest])})
		b.total -= b.sizes[largest]
		delete(b.sizes, largest)
	}
}

// bufferBytes returns the size of each of an application's buffers, if that many applications fill
// theirs. About eight lie between the source and a commit.
func (b *budget) bufferBytes(applications int64) int {
	return int(min(max(b.limit/16/max(applications, 1), minBufferBytes), source.DefaultBufferBytes))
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

// Reserve sets aside memory for a preview, if the applications and other previews leave that much.
func (r *Runner) Reserve(bytes int64) (release func(), ok bool) {
	b := r.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.total+b.reserved+bytes > b.limit {
		return nil, false
	}
	b.reserved += bytes
	return sync.OnceFunc(func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.reserved -= bytes
	}), true
}
