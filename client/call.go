package client

import (
	"slices"
	"time"

	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// A call is one message of a put stream: the records of one PutMany, or those of
// several Puts that met in the queue.
type call struct {
	id      uint64
	stream  string
	once    *stream.Once
	trace   string  // the traceparent of who puts, of the first if there are several
	entries *[]byte // encoded; the lane's until it is sent, then gRPC's
	count   int
	since   time.Time // queued or, later, sent
	bytes   int       // once it is sent
	place   uint64    // among what its session has sent, from 1

	waiters []*waiter // of Puts, in the order of the records
	many    *waiter   // of a PutMany
}

func (c *call) shared() bool { return c.many == nil }

// fits tells whether another record may share the call.
func (c *call) fits(size int) bool {
	return c.count < stream.MaxPutRecords && len(*c.entries)+size <= sharedBytes
}

// answer hands the server's answer to whoever waits.
func (c *call) answer(a *wire.PutAnswer) {
	if a.Err != nil {
		c.fail(a.Err)
		return
	}
	if len(a.Results) != c.count {
		c.fail(stream.Errorf(stream.CodeUnknownOutcome, "invalid server response: sent %d records, got %d results", c.count, len(a.Results)))
		return
	}
	if c.many != nil {
		c.many.done <- reply{results: slices.Clone(a.Results)}
		return
	}
	for i, w := range c.waiters {
		w.done <- reply{one: a.Results[i]}
	}
}

func (c *call) fail(err *stream.Error) {
	if c.many != nil {
		c.many.done <- reply{err: err}
		return
	}
	for _, w := range c.waiters {
		w.done <- reply{err: err}
	}
}

// A waiter gets exactly one reply, which never blocks the sender.
type waiter struct {
	done  chan reply
	timer *time.Timer // stopped unless a Put waits for it
}

type reply struct {
	one     wire.PutResult
	results []wire.PutResult
	err     *stream.Error
}

func newWaiter() any {
	w := &waiter{done: make(chan reply, 1), timer: time.NewTimer(time.Hour)}
	w.timer.Stop()
	return w
}
