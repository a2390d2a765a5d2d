package coalesce

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/attempts"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/internal/lib/planted"
)

// Claim is the exclusive right to store records of one SDK call in the group.
//
// Invariant: while a Claim is held, the group's published marks of its call are complete. No other attempt has
// records in flight, because a Claim lasts until its entries are answered, even if its caller has left. No other
// leader has stored any, because a Claim cannot append after the proposer has stopped serving.
//
// A Claim is not safe for concurrent use.
type Claim struct {
	// Head goes into the marks. Its ID must not change.
	Head attempts.Head

	c        *Coalescer
	terms    uint64 // Coalescer.terms when it was granted
	released bool   // or handed to a call
}

// Claim waits until no other attempt of a call is being stored. The caller must release the result.
func (c *Coalescer) Claim(ctx context.Context, head attempts.Head) (*Claim, error) {
	for {
		c.mu.Lock()
		free, held := c.claims[head.ID]
		switch {
		case !c.serving || c.lost:
			c.mu.Unlock()
			return nil, errNotLeader
		case !held || planted.On(planted.RetryUnclaimed):
			c.claims[head.ID] = free
			claim := &Claim{Head: head, c: c, terms: c.terms}
			c.mu.Unlock()
			return claim, nil
		case free == nil: // the first waiter creates it
			free = make(chan struct{})
			c.claims[head.ID] = free
		}
		c.mu.Unlock()
		select {
		case <-free:
		case <-ctx.Done():
			return nil, errCancelled
		}
	}
}

// ended reports whether the proposer has stopped serving since it granted a Claim. The caller holds the lock.
func (c *Coalescer) ended(terms uint64) bool { return c.lost || terms != c.terms }

// Release ends a Claim. It does nothing after Append or an earlier Release, or if cl is nil.
func (cl *Claim) Release() {
	if cl == nil || cl.released {
		return
	}
	cl.released = true
	cl.c.mu.Lock()
	defer cl.c.mu.Unlock()
	cl.c.unclaim(cl.Head.ID)
}

// unclaim wakes those who wait for a claim. The caller holds the lock.
func (c *Coalescer) unclaim(id invocation.ID) {
	if free := c.claims[id]; free != nil {
		close(free)
	}
	delete(c.claims, id)
}

// noteBytes is about the size of a mark without records.
const noteBytes = 32

// Note stores a mark without records, so that the group remembers the attempt's number. It shares an entry with
// appends, because retries come in bursts and a control command would hold up every put of the group.
func (cl *Claim) Note(ctx context.Context) error {
	_, err := cl.c.await(ctx, &call{note: &note{cl.Head, cl.terms}, bytes: noteBytes, done: make(chan struct{})})
	return err
}

// note is what a call of Note needs of its Claim, which the caller keeps.
type note struct {
	head  attempts.Head
	terms uint64
}

// takeNote adds a call of Note, which is out of the queue, to the entry.
func (fl *filler) takeNote(k *call) {
	k.pieces, k.touched = 1, true
	fl.f.notes, fl.size = append(fl.f.notes, k), fl.size+noteBytes
}

// Append is Coalescer.Append for batches that have Indexes. It marks their records, and ends the Claim.
func (cl *Claim) Append(ctx context.Context, batches []Batch) ([]Result, error) {
	defer cl.Release()
	return cl.c.append(ctx, batches, cl)
}

// marksOf encodes a mark for each claimed call in an entry whose blocks have been placed. The result is valid until
// the next call.
func (c *Coalescer) marksOf(f *flight, blocks []block) []byte {
	c.marks = c.marks[:0]
	mark := attempts.Mark{ArrivedMs: f.stamp, Pieces: c.marked[:0]}
	for i := range f.pieces {
		p := &f.pieces[i]
		if p.call.claim == nil {
			continue
		}
		mark.Pieces = append(mark.Pieces, attempts.Piece{Shard: blocks[p.block].shard.Index, First: p.first, Indexes: p.indexes})
		if i+1 == len(f.pieces) || f.pieces[i+1].call != p.call { // the pieces of a call are adjacent
			mark.Head = p.call.claim.Head
			c.marks, mark.Pieces = mark.Append(c.marks), mark.Pieces[:0]
		}
	}
	for _, k := range f.notes {
		c.marks = (&attempts.Mark{Head: k.note.head}).Append(c.marks)
	}
	c.marked = mark.Pieces
	return c.marks
}
