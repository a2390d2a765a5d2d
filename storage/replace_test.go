package storage

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
)

// Pebble removes the old rows of a span a moment before it shows the new ones. A repair replaces
// rows that are being read, so a reader in that moment would skip records without an error.
func TestReadersSeeTheOldOrTheNewRowsOfAReplacedSpan(t *testing.T) {
	s := tablesStore(t, NewCrashableMem(), nil)
	span, k := Span{[]byte("\x0a"), []byte("\x0b")}, []byte("\x0ak")
	put(t, s, map[string]string{string(k): "v"})

	var readers sync.WaitGroup
	var stop atomic.Bool
	for name, read := range map[string]func() error{
		"Get": func() error {
			_, closer, err := s.Get(k)
			if err != nil {
				return err
			}
			return closer.Close()
		},
		"NewIter": func() error {
			it, err := s.NewIter(span.Lo, span.Hi)
			if err != nil {
				return err
			}
			if !it.First() {
				err = ErrNotFound
			}
			return errors.Join(err, it.Close())
		},
	} {
		readers.Go(func() {
			for !stop.Load() {
				if err := read(); err != nil {
					t.Errorf("%s: %v", name, err)
					return
				}
			}
		})
	}
	defer readers.Wait()
	defer stop.Store(true)
	for range 200 {
		tables := newTables(t, s, func(b *Tables) error { return b.Set(k, []byte("v")) })
		if err := s.Ingest(tables, span); err != nil {
			t.Fatal(err)
		}
	}
}
