package integrity

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/planted"
)

const (
	// fullBytes is the size at which Keep stops. Writes pause while a Rewrite commits, so it is small.
	fullBytes = 4 << 20
	// maxBytes lets the largest table of inline blocks be replaced, if its file is lost.
	maxBytes = 96 << 20
	// maxWrittenBytes limits the writes that are remembered.
	maxWrittenBytes = 32 << 20
	rowOverhead     = 64
)

// rewrite implements damage.Rewrite.
//
// A row that the caller adds may be that of any moment since the rewrite began, on this replica or on
// another. If the row has changed here since the beginning, the last recorded write replaces it.
// Otherwise it was the same at all of those moments.
type rewrite struct {
	s      *Store
	lo, hi []byte
	ingest Ingest
	rows   map[string][]byte // as tables hold them
	bytes  int

	mu           sync.Mutex
	written      []write
	writtenBytes int
	err          error
}

type write struct {
	kind       pebble.InternalKeyKind
	key, value []byte // value is the end of a deleted range
}

// Rewrite implements damage.Store.
func (s *Store) Rewrite(lo, hi []byte) damage.Rewrite {
	w := &rewrite{s: s, lo: lo, hi: hi, rows: map[string][]byte{}}
	w.ingest, w.err = s.cfg.NewIngest()
	defer s.cfg.PauseWrites()() // each batch is either visible to Keep or recorded
	s.rewrite.Store(w)
	return w
}

// Committing must be called with each encoded batch before it becomes visible, while PauseWrites would wait.
func (s *Store) Committing(batch []byte) {
	if w := s.rewrite.Load(); w != nil && !planted.On(planted.RepairLosesWrites) {
		w.record(batch)
	}
}

func (w *rewrite) record(batch []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for r := batchrepr.Read(batch); w.err == nil; {
		kind, k, v, ok, err := r.Next()
		if !ok {
			w.err = err
			return
		}
		reachesLo := bytes.Compare(k, w.lo) >= 0 || kind == pebble.InternalKeyKindRangeDelete && bytes.Compare(v, w.lo) > 0
		if !reachesLo || bytes.Compare(k, w.hi) >= 0 {
			continue
		}
		w.written = append(w.written, write{kind, bytes.Clone(k), bytes.Clone(v)})
		if w.writtenBytes += len(k) + len(v) + rowOverhead; w.writtenBytes > maxWrittenBytes {
			w.written, w.err = nil, errors.New("too many rows were written during the repair")
		}
	}
}

func (w *rewrite) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = cmp.Or(w.err, err)
}

func (w *rewrite) failure() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

func (w *rewrite) add(k, stored []byte) {
	w.rows[string(k)] = bytes.Clone(stored)
	w.bytes += len(k) + len(stored) + rowOverhead
}

// Keep stops only where all tables can be cut.
func (w *rewrite) Keep(from []byte, brief bool) (next []byte, unreadable bool, err error) {
	it, err := dbOf(w.s).NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: w.hi})
	if err != nil {
		return nil, false, err
	}
	defer func() { _ = it.Close() }() // returns the same error as Error
	next = bytes.Clone(from)
	for ok, rows, nextTry := it.First(), 0, 1; ok; ok, rows = it.Next(), rows+1 {
		if (brief || w.bytes >= fullBytes) && rows >= nextTry {
			if w.s.CheckExcise(it.Key(), it.Key()) == nil {
				return bytes.Clone(it.Key()), false, nil
			}
			nextTry = rows + min(rows, 64)
		}
		if w.bytes > maxBytes {
			return nil, false, damage.ErrTooLarge
		}
		v, err := it.ValueAndErr()
		if err != nil {
			break
		}
		w.add(it.Key(), v)
		next = append(append(next[:0], it.Key()...), 0)
	}
	if pebble.IsCorruptionError(it.Error()) {
		return next, true, nil
	}
	return w.hi, false, it.Error()
}

func (w *rewrite) Set(k, v []byte) error {
	if w.bytes > maxBytes {
		return damage.ErrTooLarge
	}
	if err := w.failure(); err != nil {
		return err
	}
	stored, err := w.ingest.Separate(k, v)
	if err == nil {
		w.add(k, stored)
	}
	return err
}

func (w *rewrite) Commit(end []byte) error {
	defer w.s.lock()()
	if err := w.failure(); err != nil {
		return err
	}
	if err := w.ingest.Prepare(w.lo, end); err != nil {
		return err
	}
	defer w.s.cfg.PauseWrites()()
	if err := w.failure(); err != nil {
		return err
	}
	w.replay()
	for _, k := range slices.Sorted(maps.Keys(w.rows)) {
		if k >= string(end) {
			break
		}
		if err := w.ingest.SetStored([]byte(k), w.rows[k]); err != nil {
			return err
		}
	}
	return w.s.cfg.Name(w.ingest.Replace(w.lo, end))
}

// replay applies the recorded writes to the rows. Writes are paused.
func (w *rewrite) replay() {
	for _, op := range w.written {
		switch op.kind { //nolint:exhaustive // the store writes no other kinds
		case pebble.InternalKeyKindSet:
			w.rows[string(op.key)] = op.value
		case pebble.InternalKeyKindDelete:
			delete(w.rows, string(op.key))
		case pebble.InternalKeyKindRangeDelete:
			maps.DeleteFunc(w.rows, func(k string, _ []byte) bool { return k >= string(op.key) && k < string(op.value) })
		}
	}
}

func (w *rewrite) Close() {
	w.s.rewrite.CompareAndSwap(w, nil)
	if w.ingest != nil {
		_ = w.ingest.Discard() // the next start removes what is left
	}
}
