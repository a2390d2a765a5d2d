package producer

import (
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// buffer counts the records that have no result yet. Callers wait for room in order, so that small records
// cannot starve a large one. The producer's lock guards it.
type buffer struct {
	bytes   int64
	records int
	waiting []*waiter
}

// waiter is a call of Put that waits for room.
type waiter struct {
	record pending
	done   chan error // gets nil when the record has been queued
}

// hasRoom is always true of an empty buffer. Config.Compress can enlarge a record beyond the whole buffer, and
// that record must fail instead of blocking all others.
func (p *Producer) hasRoom(r *pending) bool {
	return p.buffer.records == 0 || p.buffer.records < p.cfg.BufferRecords && p.buffer.bytes+int64(r.record.Size()) <= p.cfg.BufferBytes
}

// accept queues a copy of a record, or returns the waiter that holds it.
func (p *Producer) accept(r *pending) (*waiter, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.refusal != nil:
		return nil, p.refusal
	case len(p.buffer.waiting) == 0 && p.hasRoom(r):
		p.queue(r)
		return nil, nil //nolint:nilnil // there is nothing to wait for
	case p.cfg.RefuseWhenFull:
		return nil, stream.Errorf(stream.CodeOverloaded, "the producer's buffer is full; retry later, or raise Config.BufferBytes and Config.BufferRecords")
	}
	w := &waiter{record: *r, done: make(chan error, 1)}
	p.buffer.waiting = append(p.buffer.waiting, w)
	return w, nil
}

// queue adds a copy of a record to its lane. The lock is held, so the order in the lane is that of the calls.
func (p *Producer) queue(r *pending) {
	p.buffer.records++
	p.buffer.bytes += int64(r.record.Size())
	r.round = p.rounds.add()
	l := p.shards.laneOf(r.hash)
	l.add(l.keep(r))
}

func (p *Producer) await(ctx context.Context, w *waiter) error {
	select {
	case err := <-w.done:
		return err
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.buffer.waiting, w)
	if i < 0 {
		return <-w.done
	}
	p.buffer.waiting = slices.Delete(p.buffer.waiting, i, i+1)
	p.admitWaiters()
	return stream.Wrap(stream.CodeUnavailable, ctx.Err(), "the record was not sent")
}

// admitWaiters queues the waiting records that have room, or rejects all if the producer takes no more. The
// lock is held.
func (p *Producer) admitWaiters() {
	for len(p.buffer.waiting) > 0 {
		w := p.buffer.waiting[0]
		if p.refusal == nil {
			if !p.hasRoom(&w.record) {
				return
			}
			w.record.since = p.clock()
			p.queue(&w.record)
		}
		w.done <- p.refusal
		p.buffer.waiting[0], p.buffer.waiting = nil, p.buffer.waiting[1:]
	}
}

// clock returns the time since the producer was made. It costs half as much as time.Now.
func (p *Producer) clock() time.Duration { return time.Since(p.created) }
