package collector

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/storage/internal/opaque"
	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// Row is a write to one of the collector's rows.
type Row struct {
	Key, Value []byte
	Delete     bool
}

func countRow(file uint32, segment key.SegmentPrefix, bytes int64) Row {
	return Row{Key: countKey(file, segment), Value: binary.LittleEndian.AppendUint32(nil, uint32(bytes))}
}

// rowWriter commits rows in order, in batches of limited size. It stops at the first error.
type rowWriter struct {
	commit func([]Row) error
	rows   []Row
	err    error
}

const batchRows = 4096

// add keeps the rows of one call in one batch.
func (w *rowWriter) add(rows ...Row) {
	if w.rows = append(w.rows, rows...); len(w.rows) >= batchRows {
		w.err = w.flush()
	}
}

func (w *rowWriter) flush() error {
	if w.err == nil && len(w.rows) > 0 {
		w.err = w.commit(w.rows)
	}
	w.rows = w.rows[:0]
	return w.err
}

func (c *Collector) scan(ctx context.Context, lo, hi []byte, each func(k, v []byte) error) error {
	it, err := opaque.UnwrapReader(c.db).NewIter(&pebble.IterOptions{LowerBound: lo, UpperBound: hi})
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		v, err := it.ValueAndErr()
		if err == nil {
			err = each(it.Key(), v)
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return errors.Join(err, it.Close())
		}
	}
	if err := it.Error(); err != nil {
		_ = it.Close() // returns the same error
		return err
	}
	return it.Close()
}

// scanRefs calls each for the rows of a segment that refer to a file.
func (c *Collector) scanRefs(ctx context.Context, segment key.SegmentPrefix, each func(k []byte, ref values.Ref)) error {
	lo, hi := segment.Bounds()
	return c.scan(ctx, lo, hi, func(k, v []byte) error {
		if ref, ok := values.ParseRef(v); ok {
			each(k, ref)
		}
		return nil
	})
}

// scanCounts calls each for the segments of the files from first to last.
func (c *Collector) scanCounts(ctx context.Context, first, last uint32, each func(file uint32, segment key.SegmentPrefix, bytes int64)) error {
	lo, hi := countBounds(first, last)
	return c.scan(ctx, lo, hi, func(k, v []byte) error {
		file, segment, err := parseCountKey(k)
		if err != nil {
			return err
		}
		if len(v) != 4 {
			return fmt.Errorf("row %x has a value of %d bytes, expected 4", k, len(v))
		}
		each(file, segment, int64(binary.LittleEndian.Uint32(v)))
		return nil
	})
}

// lastRows returns the highest file number and epoch in the rows.
func (c *Collector) lastRows() (file uint32, epoch uint64, err error) {
	if c.cfg.Floor() == 0 {
		return 0, 0, nil
	}
	k, err := c.lastKey(countBounds(0, math.MaxUint32))
	if err == nil && k != nil {
		file, _, err = parseCountKey(k)
	}
	if err != nil {
		return 0, 0, err
	}
	if k, err = c.lastKey(deletionBounds()); err != nil || k == nil {
		return file, 0, err
	}
	d, err := parseDeletion(k)
	return file, d.Epoch, err
}

func (c *Collector) lastKey(lo, hi []byte) (k []byte, err error) {
	it, err := opaque.UnwrapReader(c.db).NewIter(&pebble.IterOptions{LowerBound: lo, UpperBound: hi})
	if err != nil {
		return nil, err
	}
	if it.Last() {
		k = bytes.Clone(it.Key())
	}
	return k, errors.Join(it.Error(), it.Close())
}
