package logstore

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/planted"
)

// maxAhead bounds the appends of a leader that are not on disk yet.
const maxAhead = 16

// ahead is what a leader has appended and what is not on disk yet: it sends
// entries to the others while its own disk still writes them (Ongaro's thesis,
// 10.2.1). Until they are on disk the library counts a vote of this node for them
// that it has not cast: nobody may hear that they are committed before Await has
// returned, and the node must not answer as a follower before Drain has.
type ahead struct {
	mu     sync.Mutex
	queue  []*pending // in the order of the log
	change chan struct{}
	more   chan *pending
	ended  chan struct{}
}

// pending is an append that is on its way to the disk.
type pending struct {
	first   uint64
	mark    watermark // once it is there
	begun   time.Time
	entries int
	bytes   int
	wait    func() error
}

func newAhead() ahead {
	return ahead{change: make(chan struct{}), more: make(chan *pending, maxAhead), ended: make(chan struct{})}
}

// mayStoreAhead tells whether entries may be sent before they are on disk. Of what
// changes the group, and of the first entry of a term, the library tells without
// asking the state machine: those are always on disk first.
func (l *Log) mayStoreAhead(logs []*raft.Log) bool {
	return l.cfg.Leads != nil && l.cfg.Leads() && l.cfg.File == "" &&
		!slices.ContainsFunc(logs, func(e *raft.Log) bool { return e.Type != raft.LogCommand })
}

// push waits while too much is on its way.
func (l *Log) push(p *pending) {
	l.ahead.mu.Lock()
	for len(l.ahead.queue) == maxAhead {
		l.ahead.wait()
	}
	l.ahead.queue = append(l.ahead.queue, p)
	l.ahead.mu.Unlock()
	l.ahead.more <- p // has room: it holds no more than the queue
}

// wait waits for a change, without the mutex.
func (a *ahead) wait() {
	change := a.change
	a.mu.Unlock()
	<-change
	a.mu.Lock()
}

// follow waits for what is on its way to the disk, in order, while the log is
// open. What fails stays in the queue.
func (l *Log) follow() {
	defer close(l.ahead.ended)
	for p := range l.ahead.more {
		err := l.failure()
		if err2 := p.wait(); err == nil && err2 != nil {
			err = l.fail(err2)
		}
		if err == nil {
			err = l.arrived(p)
		}
		l.ahead.mu.Lock()
		if err == nil {
			l.ahead.queue = l.ahead.queue[1:]
		}
		close(l.ahead.change)
		l.ahead.change = make(chan struct{})
		l.ahead.mu.Unlock()
	}
}

func (l *Log) arrived(p *pending) error {
	l.pass(fault.AppendSynced)
	if l.cfg.OnWritten != nil {
		l.cfg.OnWritten(p.entries, p.bytes, time.Since(p.begun))
	}
	if err := l.vouch(p.mark, false); err != nil {
		return l.fail(err)
	}
	l.pass(fault.WatermarkUp)
	return nil
}

// Await returns when the entry of this index is on disk, if it is in the log. It
// fails when the log has failed, and waits for the end of the process when the store
// has.
func (l *Log) Await(index uint64) error {
	if planted.On(planted.OwnVoteEarly) {
		return nil
	}
	l.ahead.mu.Lock()
	defer l.ahead.mu.Unlock()
	for len(l.ahead.queue) > 0 && l.ahead.queue[0].first <= index {
		if err := l.failure(); err != nil {
			return err
		}
		l.ahead.wait()
	}
	return nil
}

// Synced cuts an index to what is on disk.
func (l *Log) Synced(index uint64) uint64 {
	l.ahead.mu.Lock()
	defer l.ahead.mu.Unlock()
	if len(l.ahead.queue) > 0 && !planted.On(planted.OwnVoteEarly) {
		return min(index, l.ahead.queue[0].first-1)
	}
	return index
}

// Drain returns when nothing is on its way to the disk any more, or the log has
// failed.
func (l *Log) Drain() {
	l.ahead.mu.Lock()
	defer l.ahead.mu.Unlock()
	for len(l.ahead.queue) > 0 && l.failure() == nil {
		l.ahead.wait()
	}
}

// end waits for what is on its way, unless the store has failed, in which that may
// last for ever; then it tells whether it has ended.
func (a *ahead) end(failed <-chan struct{}) bool {
	if a.since().IsZero() {
		failed = nil
	}
	select {
	case <-a.ended:
		return true
	case <-failed:
		return false
	}
}

// since is when the oldest append that is not on disk was begun.
func (a *ahead) since() time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.queue) == 0 {
		return time.Time{}
	}
	return a.queue[0].begun
}

// lock begins a write that others wait for: all that was appended before is on disk
// then, unless the log has failed.
func (l *Log) lock() {
	l.writeMu.Lock()
	l.Drain()
}
