package consumer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// Record is a record passed to a handler. The handler may retain its key and data, but they alias a
// larger buffer: copy them if you keep only a few of many records.
type Record struct {
	client.StoredRecord
	Shard string // ID of the record's shard
	// Place is the record's index within its aggregated record, from 0. All records in one
	// aggregate share a sequence number.
	Place int

	reader *reader
	mark   mark
	stored []byte // its data as it was before it was opened
}

// mark is how far a shard is done when a record is, and all before it.
type mark struct {
	count uint64          // of the reader's records
	next  stream.Position // where another would go on; within a container, at its start
}

// Checkpoint marks this record and all earlier records of its shard as processed, and returns once
// the checkpoint is stored. Use it with WithManualCheckpoints. It may be called after the handler
// has returned.
//
// The checkpoint moves past an aggregated record only when the last record inside it is marked. An
// error with stream.CodeFenced means that the consumer has lost the shard; the next owner will
// process the record again.
func (r Record) Checkpoint(ctx context.Context) error {
	r.reader.advance(r.mark)
	return r.reader.store(ctx)
}

// advance notes that everything up to a record is done.
func (r *reader) advance(to mark) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if to.count > r.done.count {
		r.done = to
		r.step()
	}
}

// span is records behind one another.
type span struct {
	behind uint64 // so many records
	last   mark
}

// pass notes that records were given up. Nobody will say that they are done: they are when
// all before them is.
func (r *reader) pass(records []Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	behind, last := records[0].mark.count-1, records[len(records)-1].mark
	if n := len(r.passed); n > 0 && r.passed[n-1].last.count == behind {
		r.passed[n-1].last = last
	} else {
		r.passed = append(r.passed, span{behind, last})
	}
	r.step()
}

// step goes over what was given up and has nothing before it that is not done. r.mu is held.
func (r *reader) step() {
	for len(r.passed) > 0 && r.passed[0].behind <= r.done.count {
		if last := r.passed[0].last; last.count > r.done.count {
			r.done = last
		}
		r.passed = r.passed[1:]
	}
	if r.c.cfg.manual {
		r.settle()
	}
}

// settle wakes who awaits. r.mu is held.
func (r *reader) settle() {
	close(r.settled)
	r.settled = make(chan struct{})
}

// store returns when all that is done now is stored.
func (r *reader) store(ctx context.Context) error {
	r.mu.Lock()
	want, finished := r.done.next, r.finished
	r.mu.Unlock()
	signal(r.c.dirty)
	return r.await(ctx, func() bool { return r.stored.Next >= want && (r.stored.Finished || !finished) })
}

// await waits until something about the reader is true, which is asked with r.mu held.
func (r *reader) await(ctx context.Context, done func() bool) error {
	for {
		ended := r.working.Err() != nil // asked first: it ends when the last checkpoint is stored
		r.mu.Lock()
		is, settled := done(), r.settled
		r.mu.Unlock()
		switch {
		case is:
			return nil
		case ended:
			return fenced(r.working)
		}
		select {
		case <-settled:
		case <-r.working.Done():
		case <-ctx.Done():
			return stream.Wrap(stream.CodeUnknownOutcome, ctx.Err(), "stopped waiting for the checkpoint, which may still be stored")
		}
	}
}

// fenced is why a member can not store checkpoints of a shard that it had.
func fenced(lost context.Context) error {
	cause := context.Cause(lost)
	if stream.CodeOf(cause) == stream.CodeFenced {
		return cause
	}
	return stream.Wrap(stream.CodeFenced, cause, "the consumer no longer owns the shard")
}

// unstored is the checkpoint that is to be made; ok is false if there is none.
func (r *reader) unstored() (p client.ShardCheckpoint, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p = client.ShardCheckpoint{HeldLease: r.lease.HeldLease, Next: r.done.next, Finished: r.finished}
	return p, (p.Next != r.stored.Next || p.Finished != r.stored.Finished) && r.working.Err() == nil
}

// maxCheckpoints is how many shards one call may be about.
const maxCheckpoints = 100

// keep stores checkpoints of all shards together: every while, and at once when somebody
// waits for one.
func (c *Consumer) keep() {
	tick := time.NewTicker(cmp.Or(c.cfg.every, time.Second))
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-c.dirty:
		case <-c.working.Done():
			return
		}
		if !c.storeAll() && retry.Sleep(c.working, pauseBelow(500*time.Millisecond)) {
			signal(c.dirty)
		}
	}
}

// storeAll tells whether there is nothing left to store.
func (c *Consumer) storeAll() bool {
	var readers []*reader
	var points []client.ShardCheckpoint
	for _, r := range c.all() {
		if p, dirty := r.unstored(); dirty {
			readers, points = append(readers, r), append(points, p)
		}
	}
	done := true
	for part := range slices.Chunk(points, maxCheckpoints) {
		done = c.storeSome(readers[:len(part)], part) && done
		readers = readers[len(part):]
	}
	return done
}

func (c *Consumer) storeSome(readers []*reader, points []client.ShardCheckpoint) bool {
	ctx, cancel := context.WithTimeout(c.working, c.patience())
	defer cancel()
	errs, err := c.groups.Checkpoint(ctx, c.stream, c.group, c.id, points)
	done := true
	for i, r := range readers {
		one := err
		if err == nil {
			one = errs[i]
		}
		done = r.answered(points[i], one) && done
	}
	return done
}

// answered hears what became of a checkpoint. It is false if that is to be tried again.
func (r *reader) answered(p client.ShardCheckpoint, err error) bool {
	if err != nil && !hopeless(err) {
		return false
	}
	each(r.c.cfg.hooks, func(h CheckpointHook) { h.OnCheckpoint(p.Shard, p.Next, err) })
	if err != nil {
		if stream.CodeOf(err) == stream.CodeAccessDenied { // with a new lease, the same records would come again
			r.c.fail(err)
		}
		r.lose(err)
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stored = p
	r.settle()
	return true
}
