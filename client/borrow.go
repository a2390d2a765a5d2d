package client

import (
	"context"
	"iter"

	"github.com/runnel-io/runnel/internal/core/borrow"
)

// BorrowedBatch is a Batch whose records are in memory that the client reuses. It comes from
// Subscription.Borrow or Follower.Borrow, and is valid until the next call of Borrow on the same reader.
//
// That includes each record's Data and PartitionKey. To keep them, use bytes.Clone and strings.Clone.
// In tests, and with RUNNEL_OVERWRITE_BORROWED=1 in the environment, the client overwrites the memory as
// soon as it is no longer valid, so that a reader which keeps it fails reliably.
type BorrowedBatch Batch

// All returns an iterator over the batch's records, in order. It does not allocate.
func (b *BorrowedBatch) All() iter.Seq[StoredRecord] { return (*Batch)(b).Records() }

// Len returns the number of records in the batch.
func (b *BorrowedBatch) Len() int { return (*Batch)(b).Len() }

// Borrow is like Next, but allocates no memory for records, which makes it faster. The records are verified
// in the same way. The batch is valid only until the next call of Borrow.
func (s *Subscription) Borrow(ctx context.Context) (*BorrowedBatch, error) {
	s.lent.takeBack()
	if s.client.cfg.hooks.seeBatches() { // a hook may keep records
		b, err := s.Next(ctx)
		return (*BorrowedBatch)(b), err
	}
	b, err := s.next(ctx, &s.lent.arena, true)
	s.lent.batch = b
	return (*BorrowedBatch)(b), err
}

// Borrow is like Next, but allocates no memory for records, which makes it faster. The records are verified
// in the same way. The batch is valid only until the next call of Borrow, so unlike Next, it must not be
// called by several goroutines at once.
func (f *Follower) Borrow(ctx context.Context) (*BorrowedBatch, error) {
	f.lent.takeBack()
	f.borrows.Store(!f.client.cfg.hooks.seeBatches())
	b, err := f.next(ctx, &f.lent.arena)
	f.lent.batch = b
	return (*BorrowedBatch)(b), err
}

// lending is what a reader has borrowed.
type lending struct {
	batch *Batch // may be nil
	arena borrow.Arena
}

func (l *lending) takeBack() {
	l.arena.Release()
	b := l.batch
	if l.batch = nil; b == nil {
		return
	}
	if b.buffer != nil {
		borrow.Return(b.buffer)
	}
	if b.list != nil {
		clear(b.blocks)
		*b.list = b.blocks
		blockLists.Put(b.list)
	}
	b.blocks, b.buffer, b.list = nil, nil, nil
}
