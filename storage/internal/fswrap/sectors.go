package fswrap

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/bits"
	"regexp"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// BadSector reports whether a read failed because the disk or its file system has lost the bytes.
func BadSector(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG) || errors.Is(err, syscall.EILSEQ)
}

// Tables returns a file system that reads tables through CheckedTable.
func Tables(fs vfs.FS) vfs.FS { return tableFS{fs} }

type tableFS struct{ vfs.FS }

func (t tableFS) Unwrap() vfs.FS { return t.FS }

func (t tableFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := t.FS.Open(name, opts...)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	return CheckedTable(f), nil
}

// CheckedTable makes unreadable and truncated parts of a table fail as corruption, which is the only failure
// for which Pebble names the table.
//
// It also checks each block before Pebble does. Pebble searches a bad block for a flipped bit at every read,
// which takes over ten seconds for a block of one megabyte.
func CheckedTable(f vfs.File) vfs.File { return tableFile{f} }

type tableFile struct{ vfs.File }

// Pebble reads either a table's footer, which is shorter than this, or exactly one block with its trailer.
const minCheckedRead = 128

func (f tableFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	switch {
	case n < len(p) && (BadSector(err) || errors.Is(err, io.EOF)):
		return 0, fmt.Errorf("%w: block %d/%d: %s", pebble.ErrCorruption, off, len(p), err.Error())
	case n == len(p) && n >= minCheckedRead && blockChecksum(p[:n-4]) != binary.LittleEndian.Uint32(p[n-4:]):
		return 0, fmt.Errorf("%w: block %d/%d: checksum mismatch", pebble.ErrCorruption, off, len(p))
	}
	return n, err
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// blockChecksum is the masked CRC-32C of the table format.
func blockChecksum(b []byte) uint32 {
	return bits.RotateLeft32(crc32.Checksum(b, castagnoli), 17) + 0xa282ead8
}

var missingTable = regexp.MustCompile(`file (\d+) \(type sstable\) unknown to the objstorage provider`)

// StandIn creates an empty file for each table that Pebble has missed while opening. It reports whether
// the error is about missing or truncated tables, which Pebble can then treat like other damaged ones.
func StandIn(fs vfs.FS, dir string, openErr error) bool {
	missing := missingTable.FindAllStringSubmatch(openErr.Error(), -1)
	for _, m := range missing {
		f, err := fs.OpenReadWrite(fs.PathJoin(dir, m[1]+".sst"), vfs.WriteCategoryUnspecified)
		if err != nil || f.Close() != nil {
			return false
		}
	}
	return len(missing) > 0 || strings.Contains(openErr.Error(), "object size mismatch")
}
