package grpcapi

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
)

const (
	// workerBytes is what a worker holds while it waits, mostly in its stack.
	workerBytes = 24 << 10

	// A call has this many workers whose memory is not counted. One that takes longer than its timeout is
	// counted and frees its slot, so that members which wait for a hung node or store delay no others.
	promptSlots, promptTimeout = 16, 20 * time.Millisecond
	bulkSlots, bulkTimeout     = 16, 250 * time.Millisecond
	// Members that poll have no memory to leave their slots, so each node that they poll has slots of its own.
	pollSlots = 8
)

// workQueue gives members a goroutine each, for a step that may block. It is safe for concurrent use.
type workQueue struct {
	call    *sharedCall
	timeout time.Duration

	mu      sync.Mutex
	slots   int // that are free
	waiting []*member
	closed  bool
}

// queueFor returns the queue of the members that poll a node, or the prompt one for "". Only the loop calls it.
func (c *sharedCall) queueFor(peer string) *workQueue {
	if peer == "" {
		return &c.prompt
	}
	if c.polls[peer] == nil {
		c.polls[peer] = &workQueue{call: c, slots: pollSlots, timeout: promptTimeout}
	}
	return c.polls[peer]
}

// add takes a member from its holder.
func (q *workQueue) add(m *member) {
	m.handed.Store(true)
	q.mu.Lock()
	defer q.mu.Unlock()
	if m.charged && !q.closed { // it needs no slot
		q.call.busy.Go((&worker{queue: q, member: m, detached: true}).run)
		return
	}
	q.waiting = append(q.waiting, m)
	q.dispatch()
}

// dispatch starts workers for the free slots. The caller holds mu.
func (q *workQueue) dispatch() {
	for ; q.slots > 0 && len(q.waiting) > 0 && !q.closed; q.slots-- {
		w := &worker{queue: q, member: q.waiting[0]}
		q.waiting[0] = nil
		q.waiting = q.waiting[1:]
		q.call.busy.Go(w.run)
	}
}

func (q *workQueue) free() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.slots++
	q.dispatch()
}

// roomy reports whether a member that came now would get a worker at once.
func (q *workQueue) roomy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.slots > 0
}

// close lets no more workers start.
func (q *workQueue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
}

// worker is the goroutine of a member.
type worker struct {
	queue  *workQueue
	member *member

	mu       sync.Mutex
	detached bool        // it has left its slot
	overdue  *time.Timer // calls detach
}

func (w *worker) run() {
	m := w.member
	w.mu.Lock()
	w.overdue = time.AfterFunc(w.queue.timeout, func() { w.detach() })
	w.mu.Unlock()
	m.check(supervise.Call(m.call.ctx, w.step))
	w.mu.Lock()
	w.overdue.Stop()
	if !w.detached {
		w.detached = true
		w.queue.free()
	}
	w.mu.Unlock()
	m.call.out.flush()
	m.handBack()
}

// detach frees the worker's slot, if there is memory for it to go on without one.
func (w *worker) detach() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.member; !w.detached && (m.charged || m.call.service.members.TryAcquire(workerBytes)) {
		m.charged, w.detached = true, true
		w.queue.free()
	}
	if !w.detached {
		w.overdue.Reset(reviewEvery)
	}
	return w.detached
}

// discharge gives back the memory for a worker. A member keeps it between steps as long as it needs workers,
// so that a full node does not slow down a subscription that it has been serving.
func (m *member) discharge() {
	if m.charged {
		m.charged = false
		m.call.service.members.Release(workerBytes)
	}
}

func (w *worker) step() error {
	m, pushes := w.member, w.member.service.pushes
	ctx, interrupt := context.WithCancelCause(m.call.ctx)
	defer interrupt(nil)
	m.mu.Lock()
	over := m.over
	m.interrupt = interrupt
	m.mu.Unlock()
	if over != nil {
		return nil
	}
	if m.sub == nil {
		return w.open(ctx)
	}
	if m.waits && !w.detach() {
		switch peer := m.sub.ReadPeer(ctx); {
		case peer != m.pollsFrom:
			m.pollsFrom = peer // the loop puts it into that node's queue
			return nil
		case peer != "":
			// Leadership has left a full node. The member was admitted, so it polls instead of waiting. It
			// also reports empty polls, because reviews do not count its time in the queue as silence.
			m.waits, m.told = false, false
			defer func() { m.polled = m.waits }()
		}
	}
	pushes.join()
	defer pushes.leave()
	defer m.loans.settle()
	defer m.stopWaiting()
	for {
		if err := m.call.out.awaitRoom(ctx, pushes.share()); err != nil {
			return err
		}
		ended, err := m.step(ctx)
		if ended {
			return errShardEnded
		}
		// A replay keeps its goroutine, whose stack has grown, unless another member needs the slot.
		if err != nil || !m.unswept || m.waits || !m.hasCredit() || m.sub.Rest() > 0 || ctx.Err() != nil || !w.queue.roomy() {
			return err
		}
		m.call.out.flush()
	}
}

// open begins the subscription. One that will wait for another node is refused if there is no memory for that.
func (w *worker) open(ctx context.Context) error {
	m := w.member
	err := m.begin(ctx, m.start)
	if m.start = nil; err != nil {
		return err
	}
	m.sub.OnChange(m.wake)
	m.begun.Store(true)
	if m.sub.ReadPeer(ctx) != "" && !w.detach() {
		return errNoRoom
	}
	return m.announce()
}
