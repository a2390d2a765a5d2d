package storage

import (
	"bytes"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage/internal/journal"
	"github.com/runnel-io/runnel/storage/internal/opaque"
	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// Batch is applied whole or not at all. It belongs to one goroutine.
type Batch struct {
	s *Store
	b opaque.Batch

	*pendingBlocks // a pointer, because the released Batch is comparable
}

func batchOf(b *Batch) *pebble.Batch { return opaque.UnwrapBatch(b.b) }

// pendingBlocks is what a batch holds outside its Pebble batch.
type pendingBlocks struct {
	// Values that go to the journal only. For each, b has a slot that the commit fills with a reference.
	values     []journal.Value
	slots      []referenceSlot
	valueBytes int

	deletedBlocks []Span // Hi is nil for a single key

	deferredKey, deferredValue []byte

	condition func() bool // if it is set and returns false, a commit to the journal does nothing
}

type referenceSlot struct {
	key    []byte
	offset int // in the encoded Pebble batch
}

// NewBatch starts an empty batch. Close it, whether it was committed or not.
func (s *Store) NewBatch() *Batch {
	return &Batch{s, opaque.WrapBatch(dbOf(s).NewBatch(keepRoom)), new(pendingBlocks)}
}

// keepRoom has the room of a batch used again up to that of a few full entries of a log. Pebble
// would stop at 1 MiB, which two are just under or over.
var keepRoom = pebble.WithMaxRetainedSizeBytes(2 << 20)

// The writes below cannot fail: Pebble returns errors only for indexed batches
// and for batches that were committed already.

// Set writes a row. It copies the key and the value.
func (b *Batch) Set(k, value []byte) {
	b.addDeferred()
	if b.separates(k, len(value)) {
		b.setReference(bytes.Clone(k), bytes.Clone(value))
		return
	}
	_ = batchOf(b).Set(k, value, nil)
}

// SetBorrowed is Set without the copy of a block. The caller must not change the
// key or the value until Commit or Begin has returned.
func (b *Batch) SetBorrowed(k, value []byte) {
	b.addDeferred()
	if b.separates(k, len(value)) {
		b.setReference(k, value)
		return
	}
	_ = batchOf(b).Set(k, value, nil)
}

func (b *Batch) separates(k []byte, valueBytes int) bool {
	return separated(k, valueBytes) && b.s.journaled()
}

func (b *Batch) setReference(k, value []byte) {
	var blank [values.RefSize]byte
	_ = batchOf(b).Set(k, blank[:], nil)
	b.values = append(b.values, journal.Value{Data: value})
	b.slots = append(b.slots, referenceSlot{key: k, offset: batchOf(b).Len() - values.RefSize})
	b.valueBytes += len(value)
}

// SetDeferred adds a row and returns where its key and value are to be written
// before the next call on the batch. It saves the copy of a block.
func (b *Batch) SetDeferred(keyBytes, valueBytes int) (key, value []byte) {
	b.addDeferred()
	b.deferredKey, b.deferredValue = make([]byte, keyBytes), make([]byte, valueBytes)
	return b.deferredKey, b.deferredValue
}

// addDeferred adds the row of SetDeferred, whose key decides where its value goes.
func (b *Batch) addDeferred() {
	if k := b.deferredKey; k != nil {
		b.deferredKey = nil
		b.SetBorrowed(k, b.deferredValue)
	}
}

// Delete removes a row, if it is there.
func (b *Batch) Delete(k []byte) {
	b.addDeferred()
	_ = batchOf(b).Delete(k, nil)
	if key.IsBlock(k) {
		b.deletedBlocks = append(b.deletedBlocks, Span{Lo: bytes.Clone(k)})
	}
}

// DeleteRange removes the rows of [start, end). Tables that lie wholly inside
// are dropped without being read.
func (b *Batch) DeleteRange(start, end []byte) {
	b.addDeferred()
	_ = batchOf(b).DeleteRange(start, end, nil)
	if key.OverlapsBlocks(start, end) {
		b.deletedBlocks = append(b.deletedBlocks, Span{Lo: bytes.Clone(start), Hi: bytes.Clone(end)})
	}
}

// Bytes is the encoded size so far.
func (b *Batch) Bytes() int {
	b.addDeferred()
	return batchOf(b).Len() + b.valueBytes
}

// Count is the number of writes so far.
func (b *Batch) Count() int {
	b.addDeferred()
	return int(batchOf(b).Count())
}

// Close frees the batch.
func (b *Batch) Close() { _ = batchOf(b).Close() }

// Commit applies the batch. With sync it returns when the batch, and all that
// was committed before, is on disk; concurrent commits share an fsync. After an
// error nothing may be concluded about the batch, and the store has failed.
func (b *Batch) Commit(sync bool) error {
	wait, err := b.apply(sync)
	if err != nil {
		return err
	}
	return wait()
}

// Begin is Commit with sync in two steps: others see the batch when it returns, and
// it is on disk when synced has returned nil. Synced must be called once, by any
// goroutine, and closes the batch. The write may not start before that call.
func (b *Batch) Begin() (synced func() error, err error) {
	wait, err := b.apply(true)
	return func() error {
		defer b.Close()
		if err != nil {
			return err
		}
		return wait()
	}, err
}

// apply makes the batch visible, and returns the function that completes the commit.
func (b *Batch) apply(sync bool) (wait func() error, err error) {
	b.addDeferred()
	s := b.s
	if s.cfg.ReadOnly {
		return nil, ErrReadOnly
	}
	sync = sync && !noSync && !planted.On(planted.SkipSync)
	begun := time.Now()
	durable, err := b.write(sync)
	if err != nil || !sync {
		return s.Err, err
	}
	return func() error {
		if err := durable(); err != nil {
			return err
		}
		if s.cfg.ObserveSync != nil {
			s.cfg.ObserveSync(time.Since(begun).Seconds())
		}
		// An fsync that failed in another commit may have covered this one too.
		return s.Err()
	}, nil
}

// write hands the batch to the log that the store uses. With sync, durable must be called.
func (b *Batch) write(sync bool) (durable func() error, err error) {
	s := b.s
	if !s.journaled() && s.Err() == nil {
		s.journal.switching.RLock()
		defer s.journal.switching.RUnlock()
	}
	switch {
	case s.Err() != nil:
		return nil, s.Err()
	case s.journaled():
		end, err := b.commitToJournal()
		return func() error { return s.journalFailed(s.journal.writer.Load().Sync(end)) }, err
	}
	s.integrity.Committing(batchOf(b).Repr())
	switch {
	case !sync:
		return nil, b.failed(batchOf(b).Commit(pebble.NoSync))
	case batchOf(b).Empty():
		_ = batchOf(b).LogData(nil, nil) // Pebble would not sync an empty batch
	}
	return func() error { return b.failed(batchOf(b).SyncWait()) }, b.failed(dbOf(s).ApplyNoSyncWait(batchOf(b), pebble.Sync))
}

// failed stops the store if err is not nil.
func (b *Batch) failed(err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("commit: %w", asDiskFull(err))
	b.s.fatal(err)
	return err
}

// SyncWAL returns when all that was committed before is on disk.
func (s *Store) SyncWAL() error {
	b := s.NewBatch()
	defer b.Close()
	return b.Commit(true)
}

// MakeRoom returns Err and does nothing else.
//
// Deprecated: Blocks no longer pass through memtables, so they need no room there.
func (s *Store) MakeRoom(int64) error { return s.Err() }
