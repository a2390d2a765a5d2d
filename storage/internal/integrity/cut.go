package integrity

import (
	"bytes"
	"errors"
	"runtime/debug"

	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/runnel-io/runnel/internal/core/damage"
)

// An excise cuts each table that crosses one of its bounds. Pebble reads the row beside the cut, ignores an
// error of that read, and then drops that whole side of the table. So every cut is checked first, and
// damage that appears between the check and the excise must stop the store.

// Cutting reports whether the calling goroutine is in that read.
func Cutting() bool {
	stack := debug.Stack()
	return bytes.Contains(stack, []byte(".determineLeftTableBounds(")) || bytes.Contains(stack, []byte(".determineRightTableBounds("))
}

// Compacting reports whether the calling goroutine handles a failed compaction. Pebble's events do not say.
func Compacting() bool { return bytes.Contains(debug.Stack(), []byte(".handleCompactFailure(")) }

// CheckExcise returns an error, and reports the table, unless [lo, hi) can be cut out of all tables.
func (s *Store) CheckExcise(lo, hi []byte) error {
	tables, err := s.Tables()
	for i := 0; i < len(tables) && err == nil; i++ {
		t := tables[i]
		crosses := func(k []byte) bool { return bytes.Compare(t.Lo, k) < 0 && bytes.Compare(k, t.Hi) < 0 }
		if !crosses(lo) && !crosses(hi) {
			continue
		}
		err = readTable(s, t, nil, func(r *sstable.Reader) error {
			it, err := r.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
			if err != nil {
				return err
			}
			defer func() { _ = it.Close() }() // returns the same error as Error
			if crosses(lo) {
				it.SeekLT(lo, 0)
			}
			if crosses(hi) && it.Error() == nil {
				it.SeekGE(hi, 0)
			}
			return it.Error()
		})
		if r := s.Repairer(); r != nil && errors.Is(err, damage.ErrTable) {
			r.TableDamaged(t.File, err)
		}
	}
	return err
}
