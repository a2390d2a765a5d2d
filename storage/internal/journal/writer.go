package journal

import (
	"crypto/rand"
	"errors"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/planted"
)

// maxBufferedBytes is how much may wait in memory before Throttle holds callers up.
const maxBufferedBytes = 8 << 20

// Config describes a journal.
type Config struct {
	FS  vfs.FS
	Dir string // must exist
	// FileBytes is the size from which on records go to the next file. A record never spans files.
	FileBytes uint32
	// Aligned makes every write cover whole pages of an aligned buffer, as O_DIRECT requires.
	Aligned bool
	// Roomy, if set, reports whether the disk has room to allocate a whole file ahead.
	Roomy func() bool
	// Pass, if set, is called at each fault point.
	Pass func(fault.Point)
}

func (c Config) path(file uint32) string { return c.FS.PathJoin(c.Dir, FileName(file)) }

func (c Config) pass(at fault.Point) {
	if c.Pass != nil {
		c.Pass(at)
	}
}

// Writer appends to a journal. The caller must serialize Next, Append, Rotate and End, which only
// touch memory. The other methods are safe for concurrent use.
//
// The Writer has no goroutine. A caller of Sync that finds the disk idle writes and syncs everything
// that has been appended, and callers that arrive meanwhile share the next sync. The first I/O error
// is final: nothing is written or synced after it.
type Writer struct {
	cfg Config
	out output // belongs to the goroutine that set busy, except for its spares

	synced   atomic.Uint64 // the Position before which everything is durable; changes under mu
	buffered atomic.Int64  // bytes of records in queue
	appended atomic.Uint64 // bytes of records since Create

	mu      sync.Mutex
	idle    sync.Cond // signalled when busy is cleared
	busy    bool
	err     error
	end     Position // of the last record
	salt    salt     // of the file that end is in
	queue   []*chunk // not yet durable, in order
	filling *chunk   // the last of queue, or nil if that takes no more records
	partial []byte   // if filling is nil, the bytes between the last page boundary and end
	pool    chunkPool
}

// Create durably starts the file that follows end, which is zero for a new journal and otherwise
// the result of Recover. It cuts the file before at end. No record is ever added to that file.
func Create(cfg Config, end Position) (*Writer, error) {
	if end != 0 && !planted.On(planted.JournalStaleTail) {
		if err := cfg.cutTail(end); err != nil {
			return nil, err
		}
	}
	w := &Writer{cfg: cfg, out: newOutput(cfg), end: end, pool: newChunkPool(cfg)}
	w.idle.L = &w.mu
	w.Rotate()
	if w.SyncAll() != nil {
		return nil, w.Close() // which returns the same error
	}
	return w, nil
}

// Next returns the position that the first value of the next record will have; the other values
// follow it without gaps. It starts a new file if the current one is full.
func (w *Writer) Next() Position {
	if w.end.Offset() >= w.cfg.FileBytes {
		w.Rotate()
	}
	return w.end + recordHeaderBytes
}

// Rotate directs the following records to a new file, and returns the position of the first.
func (w *Writer) Rotate() Position {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, _ = rand.Read(w.salt[:]) // never fails
	header := fileHeader{file: w.end.File() + 1, previousEnd: w.end.Offset(), salt: w.salt}
	w.end, w.filling, w.partial = At(header.file, 0), nil, w.partial[:0]
	c := w.chunkFor(fileHeaderBytes)
	c.buf = header.append(c.buf)
	w.end += fileHeaderBytes
	return w.end
}

// End returns the position after the last record.
func (w *Writer) End() Position { return w.end }

// Append copies a record into the buffer and returns the position of its end.
func (w *Writer) Append(values []Value, batch []byte) Position {
	size := recordBytes(values, batch)
	w.mu.Lock()
	defer w.mu.Unlock()
	synced := max(Position(w.synced.Load()), At(w.end.File(), 0))
	c := w.chunkFor(size)
	c.buf = appendRecord(c.buf, w.salt, w.end.Offset(), synced.Offset(), values, batch)
	w.end += Position(size)
	w.buffered.Add(int64(size))
	w.appended.Add(uint64(size))
	return w.end
}

// chunkFor returns the last chunk of the queue, after adding one if size more bytes do not fit.
func (w *Writer) chunkFor(size int) *chunk {
	if c := w.filling; c != nil && len(c.buf)+size <= cap(c.buf) {
		return c
	}
	w.sealChunk()
	c := w.pool.get(len(w.partial) + size)
	c.base, c.repeated = w.end-Position(len(w.partial)), len(w.partial)
	c.buf = append(c.buf, w.partial...)
	w.queue, w.filling = append(w.queue, c), c
	return c
}

func (w *Writer) sealChunk() {
	if c := w.filling; c != nil {
		w.partial = append(w.partial[:0], c.buf[len(c.buf)&^(pageBytes-1):]...)
		w.filling = nil
	}
}

// Sync returns when everything before a position that Append returned is durable.
func (w *Writer) Sync(upTo Position) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.syncLocked(upTo)
}

// SyncAll returns when everything that was appended before the call is durable.
func (w *Writer) SyncAll() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.syncLocked(w.end)
}

// Throttle waits for the disk if too much is buffered. Calling it before each Append bounds memory.
func (w *Writer) Throttle() error {
	if w.buffered.Load() < maxBufferedBytes {
		return nil
	}
	return w.SyncAll()
}

func (w *Writer) syncLocked(upTo Position) error {
	for Position(w.synced.Load()) < upTo {
		switch {
		case w.err != nil:
			return w.err
		case w.busy:
			w.idle.Wait()
		default:
			w.writeQueue()
		}
	}
	return nil
}

// writeQueue makes the queue durable. It releases mu while it waits for the disk.
func (w *Writer) writeQueue() {
	w.sealChunk()
	chunks, end, size := w.queue, w.end, w.buffered.Load()
	if w.useOutput(func() error { return w.out.commit(chunks, size) }) != nil {
		return
	}
	w.synced.Store(uint64(end))
	w.buffered.Add(-size)
	for _, c := range chunks {
		w.pool.put(c)
	}
	w.queue = slices.Delete(w.queue, 0, len(chunks))
}

// useOutput runs do without holding mu. The Writer must be neither busy nor failed.
func (w *Writer) useOutput(do func() error) error {
	w.busy = true
	err := func() error {
		w.mu.Unlock()
		defer w.mu.Lock()
		return do()
	}()
	w.busy, w.err = false, err
	w.idle.Broadcast()
	return err
}

// ReadBuffered fills p from a record that may not have reached its file. If it returns false, the
// bytes must be read from the file. The range must lie within one record.
func (w *Writer) ReadBuffered(p []byte, at Position) bool {
	end := at + Position(len(p))
	if end <= Position(w.synced.Load()) {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.queue {
		if c.base <= at && end <= c.base+Position(len(c.buf)) {
			copy(p, c.buf[at-c.base:])
			return true
		}
	}
	return false
}

// Appended returns the size of all records appended since Create.
func (w *Writer) Appended() uint64 { return w.appended.Load() }

// Close syncs the journal and closes its file. It leaves no spare and no stale bytes.
// No Append, Recycle or CutStale may run beside it.
func (w *Writer) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	err := w.syncLocked(w.end)
	if err == nil && w.err == nil {
		err = errors.Join(w.useOutput(w.out.complete), w.RemoveSpares(true))
	}
	if err == nil {
		w.err = os.ErrClosed
	}
	for _, c := range w.queue {
		w.pool.put(c)
	}
	w.queue, w.filling = nil, nil
	w.pool.shrink(0)
	return errors.Join(err, w.out.close())
}
