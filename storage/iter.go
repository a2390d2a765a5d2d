package storage

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/storage/internal/collector"
	"github.com/runnel-io/runnel/storage/internal/opaque"
	"github.com/runnel-io/runnel/storage/key"
)

// Reader reads rows: a Store reads the newest, a Snapshot those of its moment.
type Reader interface {
	// Get returns ErrNotFound, or a value that holds until the closer is closed.
	Get(key []byte) (value []byte, closer io.Closer, err error)
	// NewIter walks [lower, upper); nil means no limit.
	NewIter(lower, upper []byte) (*Iter, error)
}

func (s *Store) get(r opaque.Reader, k []byte) ([]byte, io.Closer, error) {
	if !s.readers.Enter() {
		return nil, nil, ErrClosed
	}
	defer s.readers.Leave()
	v, c, err := opaque.UnwrapReader(r).Get(k)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil, ErrNotFound
	}
	if err != nil {
		return nil, nil, fmt.Errorf("get %x: %w", k, named(err))
	}
	e, ok := s.extentOf(k, v)
	if !ok {
		return v, c, nil
	}
	if err := c.Close(); err != nil {
		return nil, nil, fmt.Errorf("get %x: %w", k, named(err))
	}
	b, err := e.load(k, nil)
	if err != nil {
		return nil, nil, errors.Join(err, b.Close())
	}
	return b.data, b, nil
}

// newIter takes over pin.
func (s *Store) newIter(r opaque.Reader, pin *collector.Pin, lower, upper []byte) (*Iter, error) {
	if !s.readers.Enter() {
		pin.Release()
		return nil, ErrClosed
	}
	it, err := opaque.UnwrapReader(r).NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		s.readers.Leave()
		pin.Release()
		return nil, fmt.Errorf("iterate: %w", named(err))
	}
	return &Iter{s: s, it: opaque.WrapIter(it), pin: pin}, nil
}

// Get implements Reader.
func (s *Store) Get(k []byte) ([]byte, io.Closer, error) {
	if key.IsBlock(k) {
		defer s.collector.Pin().Release()
	}
	return s.get(s.newest, k)
}

// NewIter implements Reader.
func (s *Store) NewIter(lower, upper []byte) (*Iter, error) {
	var pin *collector.Pin
	if key.OverlapsBlocks(lower, upper) {
		pin = s.collector.Pin()
	}
	defer pin.Viewed()
	return s.newIter(s.newest, pin, lower, upper)
}

// Iter walks rows in key order. A move that returns false has reached the end
// or an error: ask Error. Key and Value hold until the next move.
type Iter struct {
	s   *Store
	it  opaque.Iter
	pin *collector.Pin
	err error // of a failed Value

	buffer *valueBuffer
	loaded Extent // the value in buffer
	streak int    // consecutive values that were near each other
	ahead  int64  // offset up to which their file was prefetched
}

func iterOf(i *Iter) *pebble.Iterator { return opaque.UnwrapIter(i.it) }

func (i *Iter) First() bool          { return i.err == nil && iterOf(i).First() }
func (i *Iter) Last() bool           { return i.err == nil && iterOf(i).Last() }
func (i *Iter) Next() bool           { return i.err == nil && iterOf(i).Next() }
func (i *Iter) Prev() bool           { return i.err == nil && iterOf(i).Prev() }
func (i *Iter) SeekGE(k []byte) bool { return i.err == nil && iterOf(i).SeekGE(k) }
func (i *Iter) SeekLT(k []byte) bool { return i.err == nil && iterOf(i).SeekLT(k) }
func (i *Iter) Valid() bool          { return i.err == nil && iterOf(i).Valid() }
func (i *Iter) Key() []byte          { return iterOf(i).Key() }

// Value returns the row's value. If that cannot be read, Value returns nil, all
// further moves fail, and Error and Close return the reason. Use ValueAndErr for
// blocks, whose values are read from files of their own.
func (i *Iter) Value() []byte {
	v, err := i.ValueAndErr()
	if err != nil {
		i.err = err
	}
	return v
}

// ValueAndErr returns the row's verified value. The iterator can move on to
// other rows after an error in a value that is stored outside Pebble.
func (i *Iter) ValueAndErr() ([]byte, error) {
	v, err := iterOf(i).ValueAndErr()
	if err != nil {
		return nil, named(err)
	}
	e, ok := i.s.extentOf(iterOf(i).Key(), v)
	if !ok {
		return v, nil
	}
	if e != i.loaded {
		i.readAhead(e)
		if i.buffer, err = e.load(iterOf(i).Key(), i.buffer); err != nil {
			i.loaded = Extent{}
			return nil, err
		}
		i.loaded = e
	}
	return i.buffer.data, nil
}

// readAhead keeps a scan of small values from costing a disk read each. The
// kernel's own read-ahead is turned off for the sake of single reads.
func (i *Iter) readAhead(next Extent) {
	const minStreak, window = 4, 512 << 10
	if _, near := i.loaded.Join(next); !near {
		i.streak, i.ahead = 0, 0
		return
	}
	i.streak++
	if at := int64(next.ref.Offset); i.streak >= minStreak && at+int64(next.Len()) > i.ahead {
		next.Prefetch(0, window)
		i.ahead = at + window
	}
}

// Extent returns the location of the row's value, or false if the value is inline.
func (i *Iter) Extent() (Extent, bool) { return i.s.extentOf(iterOf(i).Key(), iterOf(i).Value()) }

// ValueLen returns the length of the row's value without reading it.
func (i *Iter) ValueLen() int {
	if e, ok := i.Extent(); ok {
		return e.Len()
	}
	return len(iterOf(i).Value())
}

// ReadValueAt fills p with the bytes of the row's value from off on. Like
// Extent.ReadAt, it does not verify them.
func (i *Iter) ReadValueAt(p []byte, off int) error {
	if e, ok := i.Extent(); ok {
		return e.ReadAt(p, off)
	}
	v, err := i.ValueAndErr()
	if err == nil {
		err = checkPart(off, len(p), len(v))
	}
	if err == nil {
		copy(p, v[off:])
	}
	return err
}

// Error returns the error that stopped the iterator, if any.
func (i *Iter) Error() error {
	if i.err != nil {
		return i.err
	}
	return named(iterOf(i).Error())
}

// Close releases the iterator and returns the error that stopped it, if any.
func (i *Iter) Close() error {
	err := errors.Join(i.err, named(iterOf(i).Close()), i.buffer.Close())
	i.pin.Release()
	i.s.readers.Leave()
	i.pin, i.buffer, i.loaded = nil, nil, Extent{}
	return err
}

// valueBuffer holds a value that was read from a file. A nil buffer is empty.
type valueBuffer struct{ data []byte }

const maxPooledValue = 2 << 20

var valueBuffers = sync.Pool{New: func() any { return new(valueBuffer) }}

func (b *valueBuffer) resize(n int) *valueBuffer {
	if b == nil {
		b = valueBuffers.Get().(*valueBuffer)
	}
	b.data = slices.Grow(b.data[:0], n)[:n]
	return b
}

func (b *valueBuffer) Close() error {
	if b != nil && cap(b.data) <= maxPooledValue {
		valueBuffers.Put(b)
	}
	return nil
}
