package client

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// maxReplayReads is how many calls of readers that are behind a client has in flight. A node serves
// fewer at once, so more would only hold its memory and run into their timeouts while they queue.
const maxReplayReads = 64

// replayQueue admits those calls in order of arrival.
type replayQueue struct {
	slots  chan struct{}
	served atomic.Uint64 // calls that a node has responded to
}

// enterReplayQueue waits for a slot. Unless ctx has a deadline, it waits for as long as the queue
// advances within the client's timeout.
func (c *Client) enterReplayQueue(ctx context.Context) error {
	q := &c.replays
	select {
	case q.slots <- struct{}{}:
		return nil
	default:
	}
	var stalled chan struct{}
	if _, has := ctx.Deadline(); !has && c.cfg.timeout > 0 {
		stalled = make(chan struct{})
		admitted := make(chan struct{})
		defer close(admitted)
		served := q.served.Load()
		defer time.AfterFunc(c.cfg.timeout, func() { q.watch(served, c.cfg.timeout, admitted, stalled) }).Stop()
	}
	select {
	case q.slots <- struct{}{}:
		return nil
	case <-stalled:
		return stream.Wrap(stream.CodeUnavailable, context.DeadlineExceeded, "no node responded to the reads queued before this one")
	case <-ctx.Done():
		return stream.Wrap(stream.CodeUnavailable, ctx.Err(), "stopped waiting to read")
	}
}

// watch closes stalled after an interval without progress. The waiting call cannot do this itself,
// because waking up would cost it its place in the queue.
func (q *replayQueue) watch(served uint64, every time.Duration, admitted <-chan struct{}, stalled chan<- struct{}) {
	for q.served.Load() != served {
		served = q.served.Load()
		select {
		case <-time.After(every):
		case <-admitted:
			return
		}
	}
	close(stalled)
}

func (q *replayQueue) leave(err error) {
	if !unserved(err) {
		q.served.Add(1)
	}
	<-q.slots
}
