package coalesce

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/attempts"
	"github.com/runnel-io/runnel/broker/shardlog"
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

// Note stores a mark without records, so that the group remembers the attempt's number.
func (cl *Claim) Note(ctx context.Context) error {
	_, err := cl.c.Do(ctx, shardlog.Append{Marks: (&attempts.Mark{Head: cl.Head}).Append(nil)})
	return err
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
	c.marked = mark.Pieces
	return c.marks
}
