package collector

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/storage/internal/opaque"
	"github.com/runnel-io/runnel/storage/key"
)

// Deleted values must leave the disk even if that frees little space. A file that holds
// one is marked with the time of the first deletion, in a row that survives restarts.
// The mark is committed no later than the lower count that reveals the deletion, and is
// removed only after the rewrite.

const (
	// eraseDelay is the least time between two such rewrites of a file. Files whose other
	// records have the default retention of one day are gone by then, without being copied.
	eraseDelay = 48 * time.Hour
	// The files of a deleted stream become due at different times within 20 hours.
	eraseSlots, eraseSlot = 7200, 10 * time.Second
)

// eraseIn returns the time until a file must be rewritten, however little of it is dead.
func (p policy) eraseIn(f *file) time.Duration {
	if f.marked.IsZero() || f.missing {
		return never
	}
	due := f.marked.Add(eraseDelay + time.Duration(f.number%eraseSlots)*eraseSlot)
	return max(due.Sub(p.now), p.left(f.failed, errorDelay))
}

func markRow(file uint32, at time.Time) Row {
	return Row{Key: markKey(file), Value: binary.LittleEndian.AppendUint64(nil, uint64(at.Unix()))}
}

// mark notes that the file holds a deleted value, and returns the rows to commit.
func (f *file) mark() []Row {
	if !f.marked.IsZero() {
		return nil
	}
	f.marked = time.Now()
	return []Row{markRow(f.number, f.marked)}
}

// markIfShrunk marks the file unless a segment's live bytes are known to match its stored count.
func (c *Collector) markIfShrunk(f *file, segment key.SegmentPrefix, live int64) []Row {
	if !f.marked.IsZero() {
		return nil
	}
	if stored, err := c.number(countKey(f.number, segment), 4); err == nil && live >= stored {
		return nil
	}
	return f.mark()
}

func (c *Collector) loadMark(f *file) error {
	seconds, err := c.number(markKey(f.number), 8)
	if seconds != 0 {
		f.marked = time.Unix(min(seconds, time.Now().Unix()), 0) // the clock may have been set back
	}
	return err
}

// unmark follows a rewrite.
func (c *Collector) unmark(f *file) error {
	if f.marked.IsZero() {
		return nil
	}
	f.marked = time.Time{}
	return c.cfg.Commit([]Row{{Key: markKey(f.number), Delete: true}})
}

// number returns the integer of the given size in a row, or 0 if there is no row.
func (c *Collector) number(k []byte, size int) (int64, error) {
	v, closer, err := opaque.UnwrapReader(c.db).Get(k)
	if errors.Is(err, pebble.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer func() { _ = closer.Close() }()
	if len(v) != size {
		return 0, fmt.Errorf("row %x has a value of %d bytes, expected %d", k, len(v), size)
	}
	var padded [8]byte
	copy(padded[:], v)
	return int64(binary.LittleEndian.Uint64(padded[:])), nil
}
