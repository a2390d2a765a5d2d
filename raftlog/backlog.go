package raftlog

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/raftlog/logstore"
)

// maxUnapplied bounds the bytes of entries that wait to be applied: the library
// queues thousands of entries, of whatever size, and blocks when they are too
// many.
const maxUnapplied = 32 << 20

// backlog is a log that knows how many bytes of it are committed and not applied
// yet. What is not committed does not count: it may be the tail of a leader that
// was, which only entries of another leader can cut off.
type backlog struct {
	*logstore.Log
	pacer              *idlePacer // may be nil
	committed, applied func() uint64
	// fed is up to where the state machine has had entries; nil: nowhere. The library gets these only to send
	// them, and the transport fills in the data of those that it does send.
	fed func() uint64

	mu      sync.Mutex
	entries []stored // in order; those that are applied are dropped when it is asked
	ready   int      // how many of them are committed
	bytes   int      // of those
}

type stored struct {
	index uint64
	bytes int
}

var _ raft.MonotonicLogStore = (*backlog)(nil)

// GetLog reads an entry, of one that is only sent the outline.
func (b *backlog) GetLog(index uint64, l *raft.Log) error {
	if b.fed != nil && index <= b.fed() {
		return b.Outline(index, l)
	}
	return b.Log.GetLog(index, l)
}

// StoreLog is StoreLogs of one entry.
func (b *backlog) StoreLog(l *raft.Log) error { return b.StoreLogs([]*raft.Log{l}) }

// StoreLogs counts what it stores.
func (b *backlog) StoreLogs(logs []*raft.Log) error {
	defer b.pacer.Grew()
	if err := b.Log.StoreLogs(logs); err != nil {
		return err
	}
	b.count(logs)
	return nil
}

func (b *backlog) count(logs []*raft.Log) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range logs {
		b.entries = append(b.entries, stored{l.Index, len(l.Data)})
	}
	b.settle()
}

// DeleteRange forgets what is cut off the end.
func (b *backlog) DeleteRange(from, to uint64) error {
	if err := b.Log.DeleteRange(from, to); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for n := len(b.entries); n > 0 && b.entries[n-1].index >= from && b.entries[n-1].index <= to; n-- {
		if n == b.ready {
			b.ready--
			b.bytes -= b.entries[n-1].bytes
		}
		b.entries = b.entries[:n-1]
	}
	b.settle()
	return nil
}

// full tells whether too much waits to be applied.
func (b *backlog) full() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.settle()
	return b.bytes > maxUnapplied
}

// lastUnapplied returns the index of the last committed entry that the state machine has yet to apply, or 0.
// It skips the library's no-op and barrier entries, which have no data and never reach the state machine.
func (b *backlog) lastUnapplied() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.settle()
	for _, e := range slices.Backward(b.entries[:b.ready]) {
		if e.bytes > 0 {
			return e.index
		}
	}
	return 0
}

func (b *backlog) settle() {
	done, n := b.applied(), 0
	committed := max(b.committed(), done)
	for b.ready < len(b.entries) && b.entries[b.ready].index <= committed {
		b.bytes += b.entries[b.ready].bytes
		b.ready++
	}
	for n < b.ready && b.entries[n].index <= done {
		b.bytes -= b.entries[n].bytes
		n++
	}
	b.ready -= n
	switch {
	case n == len(b.entries):
		b.entries = b.entries[:0]
	case n > len(b.entries)/2:
		b.entries = append(b.entries[:0], b.entries[n:]...)
	default:
		b.entries = b.entries[n:]
	}
}
