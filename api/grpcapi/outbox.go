package grpcapi

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/internal/pace"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/lib/wake"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

// outbox gathers the events of a SubscribeShards call into messages. Adding never blocks, so readers wait
// for room before they read. It is safe for concurrent use.
type outbox struct {
	memory *pushMemory
	end    context.CancelCauseFunc // ends the call
	filled wake.Signal

	mu       sync.Mutex
	messages []*outgoing   // not yet given to gRPC; the last one may grow
	bytes    int           // of those
	taken    chan struct{} // closed when one is taken; nil if nobody waits
	last     bool          // no more events will come
	closed   bool
	loans    loans        // of messages that may be on their way
	blocks   []wire.Block // of the event that is being added
}

// outgoing is one message, and the memory that it holds until it is on the wire.
type outgoing struct {
	events  wire.EventWriter
	records bool // it has blocks
	unlent  int  // bytes that no loan covers yet
	loans   []*loan
	arenas  []*borrow.Arena
}

func (m *outgoing) release() {
	for _, l := range m.loans {
		l.back()
	}
	for _, a := range m.arenas {
		a.Release()
	}
}

// open returns the message for the next event. The caller holds mu.
func (o *outbox) open() *outgoing {
	if n := len(o.messages); n == 0 || o.messages[n-1].events.Len() >= pushBytes {
		o.messages = append(o.messages, &outgoing{})
	}
	return o.messages[len(o.messages)-1]
}

// add appends an event without blocks.
func (o *outbox) add(event *runnelv1.ShardEvent) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	m := o.open()
	before := m.events.Len()
	err := m.events.Add(event)
	o.bytes += m.events.Len() - before
	return err
}

// push appends blocks, and takes over their memory.
func (o *outbox) push(id uint64, p wire.Push, blocks []broker.ReadBlock, of held) {
	o.mu.Lock()
	defer o.mu.Unlock()
	m := o.open()
	before := m.events.Len()
	o.blocks = appendWireBlocks(o.blocks[:0], blocks)
	p.Blocks = o.blocks
	refers := m.events.AddPush(id, &p)
	clear(o.blocks)
	added := m.events.Len() - before
	o.bytes, m.records = o.bytes+added, m.records || len(blocks) > 0
	if !refers {
		of.arena.Release()
	} else if of.arena.Held() > 0 {
		m.arenas = append(m.arenas, of.arena)
	}
	if of.loan == nil || of.loan.returned() {
		of.loan.back() // a loan of no bytes is still listed
		m.unlent += added
	} else {
		o.keep(m, of.loan)
	}
}

// keep holds a loan until m is sent or the call ends. The caller holds mu.
func (o *outbox) keep(m *outgoing, l *loan) {
	if o.closed {
		l.back()
		return
	}
	l.passTo(o.end)
	m.loans, o.loans = append(m.loans, l), append(o.loans, l)
}

// flush has the events sent that were added so far.
func (o *outbox) flush() { o.filled.Notify() }

// size returns the bytes that wait to be sent.
func (o *outbox) size() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.bytes
}

// awaitRoom waits until less than limit bytes wait to be sent.
func (o *outbox) awaitRoom(ctx context.Context, limit int) error {
	for {
		o.mu.Lock()
		if o.bytes < limit {
			o.mu.Unlock()
			return nil
		}
		if o.taken == nil {
			o.taken = make(chan struct{})
		}
		taken := o.taken
		o.mu.Unlock()
		o.flush()
		select {
		case <-taken:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// take removes the first message, if there is one. finished means that there will be no other.
func (o *outbox) take() (_ *outgoing, finished bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.messages) == 0 {
		return nil, o.last
	}
	m := o.messages[0]
	o.messages[0] = nil
	o.messages, o.bytes = o.messages[1:], o.bytes-m.events.Len()
	o.loans.forget()
	// These blocks were in memory already, so they are sent even if the share is full.
	if m.unlent > 0 {
		if l := o.memory.ask(m.unlent, o.end); l != nil {
			o.keep(m, l)
		}
	}
	if o.taken != nil {
		close(o.taken)
		o.taken = nil
	}
	return m, false
}

// finish makes send return once all events are sent.
func (o *outbox) finish() {
	o.mu.Lock()
	o.last = true
	o.mu.Unlock()
	o.flush()
}

// send sends messages until ctx ends or the outbox is finished. Small messages are paced, and events gather meanwhile.
func (o *outbox) send(ctx context.Context, call grpc.ServerStream, pacing *pace.Pace) error {
	for ctx.Err() == nil {
		m, finished := o.take()
		if finished {
			return nil
		}
		if m == nil {
			select {
			case <-o.filled:
			case <-ctx.Done():
			}
			continue
		}
		m.events.Sent = m.release
		if err := call.SendMsg(&m.events); err != nil {
			return err
		}
		if m.records && m.events.Len() <= pace.SmallMessage {
			if rest := time.Until(pacing.Next(time.Now())); rest > 0 {
				retry.Sleep(ctx, rest)
			}
		}
	}
	return context.Cause(ctx)
}

// close gives back the loans. Arenas are left to the garbage collector, because gRPC may still read them.
func (o *outbox) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed, o.messages = true, nil
	o.loans.settle()
}
