package control

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// reconciler carries out the operations of streams. One goroutine at a time works on each stream. Each
// step follows from the metadata alone and is idempotent, so a new leader resumes where the last one
// stopped.
type reconciler struct {
	svc *Service

	mu      sync.Mutex
	leading bool
	queue   []stream.StreamID
	state   map[stream.StreamID]*work // streams that are queued or in progress
	running int                       // goroutines
	ended   sync.WaitGroup
}

// work is a stream that is queued or being worked on.
type work struct {
	busy   bool
	again  bool // something changed meanwhile
	failed int  // consecutive failures without progress
	timer  *time.Timer
}

const (
	reconcileAtOnce = 16
	minBackoff      = 20 * time.Millisecond
	maxBackoff      = 5 * time.Second
)

func newReconciler(svc *Service) *reconciler {
	return &reconciler{svc: svc, state: make(map[stream.StreamID]*work)}
}

// lead resumes all pending operations whenever this node becomes the metadata leader.
func (r *reconciler) lead(ctx context.Context, g *raftlog.Group) {
	defer r.stop()
	for ctx.Err() == nil {
		leader, _ := g.Leadership()
		term, end := context.WithCancel(ctx)
		if leader && g.Ready(ctx) == nil {
			r.start()
			r.svc.cluster.Go(func() { r.svc.auditMoves(term) })
		} else {
			r.stop()
		}
		select {
		case <-g.LeadershipChanges():
		case <-ctx.Done():
		}
		end()
	}
}

func (r *reconciler) start() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leading = true
	for _, id := range r.svc.PendingStreams() {
		r.enqueue(id)
	}
}

func (r *reconciler) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leading = false
	for id, w := range r.state {
		if w.timer != nil {
			w.timer.Stop()
		}
		if !w.busy {
			delete(r.state, id)
		}
	}
	r.queue = nil
}

// wait returns when no worker is running. Call stop first, so that none starts afterwards.
func (r *reconciler) wait() { r.ended.Wait() }

// wake queues streams that have something to do. It does not block.
func (r *reconciler) wake(ids []stream.StreamID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		r.enqueue(id)
	}
}

// enqueue is called with the lock held.
func (r *reconciler) enqueue(id stream.StreamID) {
	if !r.leading || r.svc.cluster.Context().Err() != nil {
		return
	}
	w := r.state[id]
	switch {
	case w == nil:
		r.state[id] = &work{}
	case w.busy:
		w.again = true
		return
	case w.timer != nil:
		w.timer.Stop()
		w.timer = nil
	default:
		return // queued already
	}
	r.queue = append(r.queue, id)
	if r.running < reconcileAtOnce {
		r.running++
		r.ended.Go(r.drain)
	}
}

// drain works on queued streams until there are none.
func (r *reconciler) drain() {
	for {
		r.mu.Lock()
		if len(r.queue) == 0 {
			r.running--
			r.mu.Unlock()
			return
		}
		id := r.queue[0]
		r.queue = r.queue[1:]
		r.state[id].busy = true
		r.mu.Unlock()
		after, steps, err := r.svc.advance(r.svc.cluster.Context(), id)
		r.release(id, after, steps, err)
	}
}

// release decides whether and when to process the stream again.
func (r *reconciler) release(id stream.StreamID, after time.Duration, steps int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := r.state[id]
	w.busy = false
	if !r.leading || r.svc.cluster.Context().Err() != nil || errors.Is(err, errHalted) {
		delete(r.state, id)
		return
	}
	if steps > 0 || err == nil {
		w.failed = 0
	}
	if err != nil {
		w.failed++
		after = retry.Backoff(minBackoff, maxBackoff, w.failed+1)
		r.svc.log.Warn("a stream operation failed; will retry", "stream", uint64(id), "error", err, "after", after)
	}
	switch {
	case w.again && err == nil:
		w.again = false
		r.queue = append(r.queue, id)
		if r.running < reconcileAtOnce {
			r.running++
			r.ended.Go(r.drain)
		}
	case after > 0:
		w.again = false
		w.timer = time.AfterFunc(after, func() { r.wake([]stream.StreamID{id}) })
	default:
		delete(r.state, id)
	}
}

// errHalted is the result of an injected crash, which leaves the stream as it is.
var errHalted = errors.New("the reconciler was stopped at a fault point")

// fault marks a point at which a test may crash the node or fail the step.
func (svc *Service) fault(at fault.Point) error {
	svc.cluster.Store().Pass(at, raftlog.MetadataGroup)
	if svc.cfg.Fault == nil {
		return nil
	}
	err := svc.cfg.Fault(string(at))
	var failed *stream.Error // an ordinary failure, which is retried
	if err == nil || errors.As(err, &failed) {
		return err
	}
	return errors.Join(errHalted, err)
}

// Backlog returns how many streams the reconciler has work for or goroutines running, and for how
// many streams the latest step failed.
func (svc *Service) Backlog() (work, failing int) {
	r := svc.reconciler
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.state {
		if w.failed > 0 {
			failing++
		}
	}
	return max(len(r.state), len(r.queue), r.running), failing
}
