package raftlog

import (
	"sync"
	"time"
)

// This file slows down the empty appends of a leader that has nothing new to say.
//
// The Raft library repeats the commit index to each follower at a fixed interval. That of the metadata group
// is short, so that changes spread fast, and the group has every node as a member. Without an idlePacer, those
// messages would be most of what its leader sends.

// quietAfter is how long a log must not have grown. A held message costs the next entry a round trip, so
// none is held between the steps of an operation.
const quietAfter = time.Second

// idlePacer is safe for concurrent use. A nil idlePacer holds nothing.
type idlePacer struct {
	hold time.Duration

	mu    sync.Mutex
	grew  time.Time
	grown chan struct{}     // closed when the log grows
	knows map[string]uint64 // the commit index that each follower has accepted since then
}

// newIdlePacer returns an idlePacer that holds a message for at most the given time.
func newIdlePacer(hold time.Duration) *idlePacer {
	return &idlePacer{hold: hold, grown: make(chan struct{}), knows: map[string]uint64{}}
}

// Grew releases the held messages. Call it whenever entries are stored.
func (p *idlePacer) Grew() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.grown)
	clear(p.knows)
	p.grew, p.grown = time.Now(), make(chan struct{})
}

// Accepted notes that a follower has accepted a message with a commit index.
func (p *idlePacer) Accepted(follower string, commit uint64) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.knows[follower] = commit
}

// Hold is called before an empty append is sent for a log that is committed to its end. It waits if the
// follower knows that already. To Raft this is a slow network. Delaying or inventing a response instead
// would let a deposed leader take it for a recent one.
func (p *idlePacer) Hold(follower string, commit uint64, stop <-chan struct{}) {
	if p == nil {
		return
	}
	p.mu.Lock()
	grown, repeats := p.grown, p.knows[follower] == commit && time.Since(p.grew) >= quietAfter
	p.mu.Unlock()
	if !repeats {
		return
	}
	select {
	case <-time.After(p.hold):
	case <-grown:
	case <-stop:
	}
}
