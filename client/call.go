package client

import (
	"slices"
	"sync"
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

	// See watchDeadline. The lane's lock guards timer and overdue while Puts may join.
	timer   *time.Timer
	overdue bool
	ending  sync.Mutex
	ended   bool
}

func (c *call) shared() bool { return c.many == nil }

// fits tells whether another record may share the call.
func (c *call) fits(size int) bool {
	return c.count < stream.MaxPutRecords && len(*c.entries)+size <= sharedBytes
}

// answer hands the server's answer to whoever waits.
func (c *call) answer(a *wire.PutAnswer) {
	c.stopTimer()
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
	c.stopTimer()
	if c.many != nil {
		c.many.done <- reply{err: err}
		return
	}
	for _, w := range c.waiters {
		w.done <- reply{err: err}
	}
}

// A waiter gets exactly one result, and before it at most one notice that it is overdue. Neither blocks
// the sender.
type waiter struct{ done chan reply }

type reply struct {
	one     wire.PutResult
	results []wire.PutResult
	err     *stream.Error
	overdue bool
}

func newWaiter() any { return &waiter{done: make(chan reply, 2)} }
