package dispatch

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

// maxCalls limits a queue's waiting receives and, separately, its other calls in progress.
const maxCalls = 10_000

// call is a request on its way through a dispatcher, which owns it until it closes done.
type call struct {
	request
	receipts []ledger.Receipt // of the handles
	began    time.Time

	response
	delivery uint64                     // of the records
	cursors  map[uint32]stream.Position // that the stats refer to
	err      error

	// claimed is set by whoever comes first: the dispatcher to respond, or the caller to give up.
	claimed atomic.Bool
	done    chan struct{}
}

func (c *call) receipt(r *Record) ledger.Receipt {
	return ledger.Receipt{Lane: c.lane, Shard: r.Sequence.Shard, Position: r.Sequence.Position, Delivery: c.delivery}
}

// respond ends the call, and reports whether the caller was still waiting.
func (c *call) respond(err error) bool {
	c.err = err
	defer close(c.done)
	return !c.claimed.Swap(true)
}

// call runs a request. What needs no ledger happens here, on the caller's goroutine.
func (d *dispatcher) call(ctx context.Context, r request) (response, error) {
	c := &call{request: r, done: make(chan struct{})}
	select {
	case <-d.loaded:
	case <-ctx.Done():
		return response{}, canceled(ctx)
	}
	if d.handleKey == nil {
		return response{}, d.stopped
	}
	if r.op == opExpired {
		return response{expired: d.expired.recent()}, nil
	}
	codec := handleCodec{key: d.handleKey}
	c.receipts, c.outcomes = make([]ledger.Receipt, len(r.handles)), make([]ledger.Outcome, len(r.handles))
	for i, handle := range r.handles {
		c.receipts[i], c.outcomes[i] = codec.parse(handle, r.lane)
	}
	if err := d.await(ctx, c); err != nil {
		return response{}, err
	}
	text := make([]byte, 0, len(c.records)*handleChars)
	for i := range c.records {
		text = codec.append(text, c.receipt(&c.records[i]))
	}
	handles := string(text)
	for i := range c.records {
		c.records[i].Handle = handles[i*handleChars:][:handleChars]
	}
	if r.op == opStats {
		backlog, err := d.source.Backlog(ctx, c.cursors)
		if err != nil {
			return response{}, err
		}
		c.stats.Backlog += backlog.Records
		c.stats.OldestAgeMs, c.stats.Problem = backlog.AgeMs, cmp.Or(c.stats.Problem, backlog.Problem)
	}
	return c.response, nil
}

// await hands a call to the dispatcher's goroutine and waits for the response.
func (d *dispatcher) await(ctx context.Context, c *call) (err error) {
	var stopping <-chan struct{}
	count := &d.otherCalls
	if c.op == opReceive {
		stopping, count = d.m.cfg.Stopping, &d.receiveCalls
	}
	defer count.Add(-1)
	if count.Add(1) > maxCalls {
		return stream.Errorf(stream.CodeOverloaded, "the queue has %d requests in progress; send fewer at once", maxCalls)
	}
	if ctx.Err() != nil {
		return canceled(ctx)
	}
	if err := d.submit(c); err != nil {
		return err
	}
	select {
	case <-c.done:
		return c.err
	case <-ctx.Done():
		err = canceled(ctx)
	case <-stopping:
		err = cluster.ErrStopping
	}
	if c.claimed.Swap(true) {
		<-c.done
		return c.err
	}
	return err
}

func (d *dispatcher) submit(c *call) error {
	c.began = time.Now()
	defer d.wake()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopped == nil {
		d.inbox = append(d.inbox, c)
		d.countCaller()
	}
	return d.stopped
}

func canceled(ctx context.Context) error {
	return stream.Wrap(stream.CodeUnavailable, ctx.Err(), "the request ended before the queue responded")
}
