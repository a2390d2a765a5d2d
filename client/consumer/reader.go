package consumer

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// reader reads one shard by one lease, in a goroutine of its own.
type reader struct {
	c     *Consumer
	lease client.Lease
	then  *client.Lease // the shard's next, when this one has ended. Guarded by c.mu

	reading context.Context // ends when the shard is asked back
	stop    context.CancelFunc
	working context.Context // of handlers: ends when the lease is lost, or the grace is over
	lose    context.CancelCauseFunc
	asked   sync.Once

	mu       sync.Mutex
	done     mark
	passed   []span // given up, and behind records that are not done yet: at most one for each of those
	finished bool   // there is nothing behind what is done
	stored   client.ShardCheckpoint
	settled  chan struct{} // closed when a checkpoint was stored, or a record was said to be done
	behind   time.Duration // of the last batch that came
	came     time.Time     // when it did; zero: all of it is handled

	count uint64 // of records that have come. Only the reader's goroutine asks
}

func newReader(c *Consumer, l client.Lease) *reader {
	r := &reader{c: c, lease: l, settled: make(chan struct{})}
	r.working, r.lose = context.WithCancelCause(c.working)
	r.reading, r.stop = context.WithCancel(r.working)
	return r
}

// errAsked ends the reading of a shard that is asked back.
var errAsked = errors.New("the shard is being released")

// errGrace ends a handler that took too long then.
var errGrace = errors.New("the shard is being released and the handler's grace period has expired")

// giveBack lets the handler finish what it is at.
func (r *reader) giveBack() {
	r.asked.Do(func() {
		r.stop()
		signal(r.c.dirty) // what is done must not wait for a handler that takes its time
		late := time.AfterFunc(r.c.cfg.grace, func() { r.lose(errGrace) })
		context.AfterFunc(r.working, func() { late.Stop() })
	})
}

func (r *reader) run() {
	each(r.c.cfg.hooks, func(h AssignHook) { h.OnAssign(r.lease.Shard) })
	err := r.read()
	if err != nil {
		if unstored := r.store(r.working); errors.Is(err, errAsked) {
			err = unstored
		}
	}
	if lost := context.Cause(r.working); lost != nil {
		err = lost
	}
	r.lose(nil)
	r.stop()
	each(r.c.cfg.hooks, func(h ReleaseHook) { h.OnRelease(r.lease.Shard, err) })
	r.c.ended(r)
}

// read handles the shard's records. It returns nil when the shard is finished.
func (r *reader) read() error {
	sub, err := r.subscribe()
	if err != nil {
		return r.gone(err)
	}
	defer sub.Close()
	r.begin(sub.Position())
	for {
		b, err := sub.Next(r.reading)
		if err != nil {
			return r.gone(err)
		}
		r.arrived(b)
		if err := r.handleBatch(b); err != nil {
			return err
		}
		r.arrived(nil)
		if b.Ended {
			return r.finish(sub.Position())
		}
	}
}

// begin notes where the shard is gone on with. The group knows that.
func (r *reader) begin(at stream.Position) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.done.next, r.stored.Next = at, at
}

// subscribe begins to read, however long it takes until there is a server that lets it.
func (r *reader) subscribe() (*client.Subscription, error) {
	for {
		sub, err := r.c.client.Subscribe(r.reading, r.c.stream, r.lease.Shard, r.lease.From,
			client.WithCredit(r.c.cfg.credit), client.WithIdle())
		if err == nil || hopeless(err) || !sleep(r.reading, pauseBelow(time.Second)) {
			return sub, err
		}
	}
}

// gone is why a shard can not be read on. Only what a restart of the member would not cure
// ends the others.
func (r *reader) gone(err error) error {
	switch {
	case r.reading.Err() != nil:
		return errAsked
	case stream.CodeOf(err) == stream.CodeNotFound:
		// The shard has expired, or the stream is gone: the next heartbeat tells.
		sleep(r.reading, pauseBelow(time.Second))
	default:
		r.c.fail(err)
	}
	return err
}

func (r *reader) handleBatch(b *client.Batch) error {
	var records []Record
	bytes := 0
	for one := range r.open(b) {
		records, bytes = append(records, one), bytes+len(one.Data)+recordBytes
		if len(records) == r.c.most || bytes >= mostOpened {
			if err := r.process(records); err != nil {
				return err
			}
			records, bytes = nil, 0
		}
	}
	if len(records) == 0 {
		return nil
	}
	return r.process(records)
}

// process has records handled, when it may, and notes that they are done.
func (r *reader) process(records []Record) error {
	if !r.c.gate.pass(r.reading, r.lease.Shard) {
		return errAsked
	}
	if err := r.attempt(records); err != nil {
		return err
	}
	if r.c.cfg.manual {
		return nil
	}
	r.advance(records[len(records)-1].mark)
	if r.c.cfg.every == 0 {
		return r.store(r.working)
	}
	return nil
}

// finish ends a closed shard, when all of it is done, so that its children begin.
func (r *reader) finish(end stream.Position) error {
	if r.c.cfg.manual {
		if err := r.await(r.reading, func() bool { return r.done.count >= r.count }); err != nil {
			return errAsked
		}
	}
	r.mu.Lock()
	r.done.next, r.finished = max(r.done.next, end), true
	r.mu.Unlock()
	return r.store(r.working)
}

// arrived notes what the member is at; nil: it waits for records.
func (r *reader) arrived(b *client.Batch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b == nil {
		r.came = time.Time{}
		return
	}
	r.behind, r.came = time.Duration(b.MillisBehind)*time.Millisecond, time.Now()
}

func (r *reader) progress(now time.Time) ShardProgress {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := ShardProgress{Shard: r.lease.Shard, Next: r.done.next, Behind: r.behind}
	if !r.came.IsZero() {
		p.Behind += now.Sub(r.came)
	}
	return p
}
