package fswrap

import (
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// BadSector reports whether a read failed because the disk or its file system has lost the bytes.
func BadSector(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG) || errors.Is(err, syscall.EILSEQ)
}

// Tables is a file system that prepares the damage in tables for Pebble. Unreadable and truncated parts read as
// zeros. They then fail their checksums, which is the only failure for which Pebble names the table.
// It is safe for concurrent use.
type Tables struct {
	vfs.FS
	failed sync.Map // the failure of each tableBlock
}

type tableBlock struct {
	path   string
	offset int64
}

type failure struct {
	err error
	at  time.Time
}

const rememberFailure = time.Minute

var mismatchAt = regexp.MustCompile(`block (\d+)/\d+: \w+ checksum mismatch`)

// Failed makes reads of a block that has failed its checksum return the same error for a while. Pebble
// searches such a block for a flipped bit at every read, which takes a tenth of a second.
func (t *Tables) Failed(path string, err error) {
	if m := mismatchAt.FindStringSubmatch(err.Error()); m != nil {
		offset, _ := strconv.ParseInt(m[1], 10, 64) // digits
		t.failed.LoadOrStore(tableBlock{path, offset}, failure{err, time.Now()})
	}
}

// Unwrap implements vfs.FS.
func (t *Tables) Unwrap() vfs.FS { return t.FS }

// Open implements vfs.FS.
func (t *Tables) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := t.FS.Open(name, opts...)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	return tableFile{f, t, name}, nil
}

type tableFile struct {
	vfs.File
	tables *Tables
	path   string
}

func (f tableFile) ReadAt(p []byte, off int64) (int, error) {
	if v, ok := f.tables.failed.Load(tableBlock{f.path, off}); ok {
		if earlier, _ := v.(failure); time.Since(earlier.at) < rememberFailure {
			return 0, earlier.err
		}
		f.tables.failed.Delete(tableBlock{f.path, off})
	}
	n, err := f.File.ReadAt(p, off)
	if BadSector(err) || errors.Is(err, io.EOF) {
		clear(p[n:])
		return len(p), nil
	}
	return n, err
}

var missingTable = regexp.MustCompile(`file (\d+) \(type sstable\) unknown to the objstorage provider`)

// StandIn creates an empty file for each table that Pebble has missed while opening. It reports whether
// the error is about missing or truncated tables, which Pebble can then treat like other damaged ones.
func (t *Tables) StandIn(dir string, openErr error) bool {
	missing := missingTable.FindAllStringSubmatch(openErr.Error(), -1)
	for _, m := range missing {
		f, err := t.OpenReadWrite(t.PathJoin(dir, m[1]+".sst"), vfs.WriteCategoryUnspecified)
		if err != nil || f.Close() != nil {
			return false
		}
	}
	return len(missing) > 0 || strings.Contains(openErr.Error(), "object size mismatch")
}
