package runnelsource

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/wake"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	// silence is how long a Watch call may go without a response before its node counts as lost.
	silence = 5 * heartbeatEvery
	// maxPerRequest keeps a request below the server's limit on elements.
	maxPerRequest = 4000
)

type streamKey struct{ name, identity string }

// watchers keeps one Watch call for all idle readers of a stream. When a call fails, it wakes them all:
// they find the reason by reading. It is safe for concurrent use.
type watchers struct {
	nodes   *nodes
	running sync.WaitGroup

	mu     sync.Mutex
	all    map[streamKey]*watcher
	closed bool
}

// watcher is one call. The mutex of watchers guards it.
type watcher struct {
	of     streamKey
	waits  map[uint64]*wait
	lastID uint64
	add    []*mirrorv1.Wait // not sent yet
	cancel []uint64         // likewise
	unsent wake.Signal
}

type wait struct {
	in *watcher
	id uint64
	// idle holds the CompleteMs of the latest heartbeat. It is closed when the shard should be read.
	idle chan int64
}

func (w *wait) next(ctx context.Context) (completeMs int64, idle bool) {
	select {
	case completeMs, idle = <-w.idle:
	case <-ctx.Done():
	}
	return completeMs, idle
}

// clear drops a heartbeat that the reader has not taken.
func (w *wait) clear() {
	select {
	case <-w.idle:
	default:
	}
}

func (w *watcher) wake(id uint64) bool {
	wait, ok := w.waits[id]
	if ok {
		wait.clear()
		close(wait.idle)
		delete(w.waits, id)
	}
	return ok
}

func newWatchers(n *nodes) *watchers { return &watchers{nodes: n, all: map[streamKey]*watcher{}} }

// close waits for the calls, which end with their connections.
func (ws *watchers) close() {
	ws.mu.Lock()
	ws.closed = true
	ws.mu.Unlock()
	ws.running.Wait()
}

func (ws *watchers) add(ctx context.Context, of streamKey, shard uint32, next stream.Position) *wait {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w, exists := ws.all[of]
	if !exists {
		w = &watcher{of: of, waits: map[uint64]*wait{}, unsent: wake.New()}
	}
	w.lastID++
	added := &wait{in: w, id: w.lastID, idle: make(chan int64, 1)}
	w.waits[added.id] = added
	w.add = append(w.add, &mirrorv1.Wait{Id: added.id, Shard: shard, Next: uint64(next)})
	w.unsent.Notify()
	if ws.closed {
		w.wake(added.id)
	} else if !exists {
		ws.all[of] = w
		ws.running.Go(supervise.Func(ctx, func() { ws.run(context.WithoutCancel(ctx), w) }))
	}
	return added
}

func (ws *watchers) remove(wait *wait) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w := wait.in; w.wake(wait.id) {
		w.cancel = append(w.cancel, wait.id)
		w.unsent.Notify()
	}
}

func (ws *watchers) run(ctx context.Context, w *watcher) {
	defer ws.end(w)
	n, err := ws.nodes.pick(ctx)
	if err != nil {
		return
	}
	callCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	silent := time.AfterFunc(silence, supervise.Func(ctx, cancel))
	defer silent.Stop()
	call, err := n.Watch(callCtx)
	if err == nil {
		ws.running.Go(supervise.Func(ctx, func() { ws.send(callCtx, w, call) }))
	}
	for err == nil {
		var resp *mirrorv1.WatchResponse
		if resp, err = call.Recv(); err == nil && !ws.dispatch(w, resp) {
			return
		}
		silent.Reset(silence)
	}
	_ = ws.nodes.failed(ctx, n, err)
}

func (ws *watchers) end(w *watcher) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	delete(ws.all, w.of)
	for id := range w.waits {
		w.wake(id)
	}
}

func (ws *watchers) send(ctx context.Context, w *watcher, call mirrorv1.SourceService_WatchClient) {
	for req := (&mirrorv1.WatchRequest{Stream: w.of.name, Identity: w.of.identity}); ; req = new(mirrorv1.WatchRequest) {
		select {
		case <-w.unsent:
		case <-ctx.Done():
			return
		}
		ws.mu.Lock()
		if req.Add, w.add = cut(w.add); len(w.add) == 0 { // a cancellation must not overtake its wait
			req.Cancel, w.cancel = cut(w.cancel)
		}
		if len(w.add)+len(w.cancel) > 0 {
			w.unsent.Notify()
		}
		ws.mu.Unlock()
		if call.Send(req) != nil {
			return // Recv returns the reason
		}
	}
}

func cut[T any](all []T) (first, rest []T) {
	if len(all) <= maxPerRequest {
		return all, nil
	}
	return all[:maxPerRequest], all[maxPerRequest:]
}

// dispatch passes a response to the readers, and reports whether the call is still needed.
func (ws *watchers) dispatch(w *watcher, resp *mirrorv1.WatchResponse) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, id := range resp.GetWoken() {
		w.wake(id)
	}
	if resp.GetIdleThrough() == 0 {
		return true
	}
	for id, wait := range w.waits {
		if id <= resp.GetIdleThrough() {
			wait.clear()
			wait.idle <- resp.GetCompleteMs()
		}
	}
	return len(w.waits) > 0
}
