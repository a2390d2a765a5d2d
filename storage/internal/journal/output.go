package journal

import (
	"bytes"
	"errors"
	"io/fs"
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
	// Below largeSyncBytes, the whole file is allocated at once. Smaller steps would fragment it, and
	// each sync would write another block of extents. For larger syncs, the metadata matters little.
	largeSyncBytes = 64 << 10
	zeroAheadBytes = 512 << 10
	syncsAveraged  = 16
)

var zeros = sync.OnceValue(func() []byte {
	buf, _ := iobuf.New(zeroAheadBytes) // kept until the process ends
	return buf
})

// output writes chunks to files. One goroutine uses it at a time.
type output struct {
	cfg      Config
	spares   *spares
	meanSync int64 // moving average of the bytes per sync
	activeFile
}

// activeFile is the file that takes records.
type activeFile struct {
	file     vfs.File
	number   uint32
	dirty    bool  // it has unsynced writes
	syncs    int64 // so far
	end      int64 // of the last write, with its padding
	filled   int64 // the end of the blocks that have been written, with anything
	staleEnd int64 // the size that it had as a spare or was allocated with, or 0; the unused part is cut
}

// newOutput starts with a high average, so that a store with few commits writes no zeros.
func newOutput(cfg Config) output {
	return output{cfg: cfg, spares: &spares{}, meanSync: 4 * smallSyncBytes}
}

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
		if err := o.complete(); err != nil {
			return err
		}
	}
	manySyncs := o.cfg.worthKeeping(o.end) && o.end < o.syncs*largeSyncBytes
	if manySyncs {
		o.spares.noteUse()
	}
	if err := o.close(); err != nil {
		return err
	}
	o.cfg.pass(fault.JournalSealed)
	page := append(heapBuffer(pageBytes)[:0], header...)
	if err := o.open(number, page); err != nil {
		return err
	}
	if err := o.writeHeader(page); err != nil {
		return err
	}
	if manySyncs && o.meanSync >= smallSyncBytes {
		o.allocateFile()
	}
	o.cfg.pass(fault.JournalCreated)
	if planted.On(planted.JournalNameUnsynced) {
		return nil
	}
	return syncAndClose(o.cfg.FS.OpenDir(o.cfg.Dir))
}

// open creates a file, or recycles a spare under its name.
func (o *output) open(number uint32, header []byte) (err error) {
	files, path := o.cfg.FS, o.cfg.path(number)
	spare, ok := o.spares.take()
	if ok {
		o.activeFile = activeFile{number: number, filled: spare.size, staleEnd: spare.size}
		// Unlike OpenReadWrite, this fails if the spare is missing, and reports slow operations.
		o.file, err = files.ReuseForWrite(spare.path, spare.path, vfs.WriteCategoryUnspecified)
	}
	if !ok || errors.Is(err, fs.ErrNotExist) {
		o.activeFile = activeFile{number: number}
		o.file, err = files.Create(path, vfs.WriteCategoryUnspecified)
		return err
	}
	if err != nil {
		return err
	}
	// Recovery must never find the former header under the new name.
	if !planted.On(planted.JournalStaleHeader) {
		if err := o.writeHeader(header); err != nil {
			return err
		}
	}
	if err := o.close(); err != nil {
		return err
	}
	o.file, err = files.ReuseForWrite(spare.path, path, vfs.WriteCategoryUnspecified)
	return err
}

// allocateFile gives a new file its full size, if the disk has room to spare.
func (o *output) allocateFile() {
	if o.staleEnd == 0 && o.file.Fd() != vfs.InvalidFd && o.cfg.Roomy != nil && o.cfg.Roomy() {
		o.staleEnd = int64(o.cfg.FileBytes) // even a failed call may allocate a part
		allocate(o.file, o.staleEnd)
	}
}

func (o *output) writeHeader(header []byte) error {
	if err := o.write(header, 0, 0); err != nil {
		return err
	}
	return o.sync()
}

// write puts a chunk's buffer at offset. The file already has its first written bytes.
func (o *output) write(buf []byte, offset int64, written int) error {
	o.dirty, o.end = true, offset+int64(len(buf))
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
	o.end = offset + int64(len(padded))
	return o.zeroAhead()
}

// zeroAhead writes zeros after the last write if syncs are small.
func (o *output) zeroAhead() error {
	end := o.end
	if end <= o.filled {
		return nil
	}
	o.filled = end
	ahead := min(zeroAheadBytes, int64(o.cfg.FileBytes)-end) &^ (pageBytes - 1)
	if o.meanSync >= smallSyncBytes || ahead <= 0 {
		return nil
	}
	o.filled += ahead
	_, err := o.file.WriteAt(zeros()[:ahead], end)
	return err
}

// complete leaves the file durable and without stale bytes.
func (o *output) complete() error {
	if err := o.cutStale(); err != nil {
		return err
	}
	return o.sync()
}

func (o *output) sync() error {
	if !o.dirty {
		return nil
	}
	o.dirty = false
	o.syncs++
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
