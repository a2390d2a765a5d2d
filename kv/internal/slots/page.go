package slots

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// pageBytes is the size at which a page takes no more rows.
const pageBytes = 512 << 10

// Page is consecutive rows of a slot as the source stores them, so their checksums hold from disk to disk.
type Page struct {
	Rows []byte `json:"rows"`
	Next []byte `json:"next"` // the key at which the next page starts; nil after the last
}

// ReadPage returns a slot's rows from the key start on, which is nil for the first page.
func ReadPage(from storage.Reader, r Route, start []byte) (page Page, err error) {
	var e rowform.Encoder
	err = scan(from, r, start, func(k, v []byte) (more bool, _ error) {
		if len(e.B) >= pageBytes {
			page.Next = bytes.Clone(k)
			return false, nil
		}
		e.Bytes(k)
		e.Bytes(v)
		return true, rowform.Check(k, v)
	})
	page.Rows = e.B
	return page, err
}

// EachRow verifies and decodes Page.Rows. k is the row's key in the source.
func EachRow(rows []byte, each func(partition string, k []byte, r rowform.Row) error) error {
	for d := rowform.NewDecoder(rows); d.Len() > 0; {
		k, v := d.Borrow(), d.Borrow()
		if d.Failed() {
			return d.Finish()
		}
		partition, _, keyErr := key.KVPartitionOf(k)
		r, err := rowform.Parse(k, v)
		if err := cmp.Or(keyErr, err); err != nil {
			return err
		}
		if err := each(partition, k, r); err != nil {
			return err
		}
	}
	return nil
}

// Size returns the bytes of a slot's rows with their overhead. It stops counting above limit.
func Size(from storage.Reader, r Route, limit int) (size int, err error) {
	err = scan(from, r, nil, func(k, v []byte) (more bool, _ error) {
		size += len(k) + len(v) + rowform.RecordOverhead
		return size <= limit, nil
	})
	return size, err
}

func scan(from storage.Reader, r Route, start []byte, each func(k, v []byte) (more bool, _ error)) error {
	span := rowform.Span(key.KVBounds(r.Group))
	if span.Has(start) {
		span.Lo = start
	}
	return walk(from, span, func(partition string, k []byte, value func() []byte) (skip bool, _ error) {
		if rowform.SlotOf(partition) != r.Slot {
			return true, nil
		}
		more, err := each(k, value())
		if err == nil && !more {
			err = rowform.ErrStop
		}
		return false, err
	})
}

// EachPartition calls each with the partitions that have rows in span, once for each kind of row. It
// costs one seek per call.
func EachPartition(from storage.Reader, span storage.Span, each func(partition string)) error {
	return walk(from, span, func(partition string, _ []byte, _ func() []byte) (skip bool, _ error) {
		each(partition)
		return true, nil
	})
}

// walk visits the rows in span. With skip, it passes over the partition's other rows of the same kind.
func walk(from storage.Reader, span storage.Span, visit func(partition string, k []byte, value func() []byte) (skip bool, _ error)) (err error) {
	it, err := from.NewIter(span.Lo, span.Hi)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	value := it.Value
	for ok := it.First(); ok; {
		partition, end, err := key.KVPartitionOf(it.Key())
		if err != nil {
			return fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
		}
		switch skip, err := visit(partition, it.Key(), value); {
		case errors.Is(err, rowform.ErrStop):
			return nil
		case err != nil:
			return err
		case skip:
			ok = it.SeekGE(end)
		default:
			ok = it.Next()
		}
	}
	return it.Error()
}
