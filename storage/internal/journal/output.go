package journal

import (
	"bytes"
	"errors"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage/internal/iobuf"
)

// A sync that grows a file must also write the file system's metadata. On ext4 with a journal, that
// is 24 KiB and a second flush of the disk, or 12 KiB and the flush if the blocks were allocated
// before. A sync that overwrites needs neither. The file is therefore grown ahead of the records,
// depending on the average size of a sync.
const (
	// Below smallSyncBytes, writing zeros first costs less than the metadata would.
	smallSyncBytes = 12 << 10
	// Below largeSyncBytes, blocks are allocated ahead. From there on, the metadata matters little.
	largeSyncBytes = 64 << 10
	aheadBytes     = 512 << 10
	syncsAveraged  = 16
)

var zeros = sync.OnceValue(func() []byte {
	buf, _ := iobuf.New(aheadBytes) // kept until the process ends
	return buf
})

// output writes chunks to files. One goroutine uses it at a time.
type output struct {
	cfg       Config
	file      vfs.File
	filled    int64 // the part of file that has been written, with padding and zeros; kept only for aligned writes
	allocated int64 // the end of the blocks that were allocated ahead
	dirty     bool  // file has unsynced writes
	meanSync  int64 // moving average of the bytes per sync
}

// newOutput starts with a high average, so that a store with few commits grows no file ahead.
func newOutput(cfg Config) output { return output{cfg: cfg, meanSync: 4 * largeSyncBytes} }

// commit writes and syncs chunks that hold size bytes of new records.
func (o *output) commit(chunks []*chunk, size int64) error {
	o.meanSync += (size - o.meanSync) / syncsAveraged
	for _, c := range chunks {
		written := c.repeated
		if c.base.Offset() == 0 && written == 0 {
			if err := o.startFile(c.base.File(), c.buf[:fileHeaderBytes]); err != nil {
				return err
			}
			written = fileHeaderBytes
		}
		if written == len(c.buf) {
			continue
		}
		if err := o.write(c.buf, int64(c.base.Offset()), written); err != nil {
			return err
		}
	}
	o.cfg.pass(fault.JournalWritten)
	return o.sync()
}

// startFile completes the current file and creates the next. Recovery relies on the order: a file
// is durable before its successor exists, and a header is durable before a record follows it.
func (o *output) startFile(number uint32, header []byte) error {
	if !planted.On(planted.JournalRotatesUnsynced) {
		if err := o.sync(); err != nil {
			return err
		}
	}
	if err := o.close(); err != nil {
		return err
	}
	o.cfg.pass(fault.JournalSealed)
	file, err := o.cfg.FS.Create(o.cfg.path(number), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	o.file, o.filled, o.allocated = file, 0, 0
	if err := o.write(append(heapBuffer(pageBytes)[:0], header...), 0, 0); err != nil {
		return err
	}
	if err := o.sync(); err != nil {
		return err
	}
	o.cfg.pass(fault.JournalCreated)
	if planted.On(planted.JournalNameUnsynced) {
		return nil
	}
	return syncAndClose(o.cfg.FS.OpenDir(o.cfg.Dir))
}

// write puts a chunk's buffer at offset. The file already has its first written bytes.
func (o *output) write(buf []byte, offset int64, written int) error {
	o.dirty = true
	if !o.cfg.Aligned {
		// Unlike WriteAt, a vfs.File's Write may modify its argument, which readers still use.
		_, err := o.file.Write(bytes.Clone(buf[written:]))
		return err
	}
	padded := buf[:roundUp(len(buf), pageBytes)]
	clear(padded[len(buf):])
	if _, err := o.file.WriteAt(padded, offset); err != nil {
		return err
	}
	return o.growAhead(offset + int64(len(padded)))
}

// growAhead prepares the part of the file that follows a write.
func (o *output) growAhead(end int64) error {
	if end <= o.filled {
		return nil
	}
	o.filled = end
	ahead := min(aheadBytes, int64(o.cfg.FileBytes)-end) &^ (pageBytes - 1)
	switch {
	case ahead <= 0:
	case o.meanSync < smallSyncBytes:
		o.filled += ahead
		_, err := o.file.WriteAt(zeros()[:ahead], end)
		return err
	case o.meanSync < largeSyncBytes && end > o.allocated && allocate(o.file, end, ahead):
		o.allocated = end + ahead
	}
	return nil
}

func (o *output) sync() error {
	if !o.dirty {
		return nil
	}
	o.dirty = false
	return o.file.SyncData()
}

func (o *output) close() error {
	file := o.file
	if file == nil {
		return nil
	}
	o.file = nil
	return file.Close()
}

func syncAndClose(f vfs.File, err error) error {
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
