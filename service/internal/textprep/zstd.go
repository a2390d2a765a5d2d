package textprep

import (
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"
)

var errZstdTruncated = errors.New("the Zstandard data is truncated or corrupt")

// CheckZstd returns an error unless a file ends with a whole frame. DuckDB reads a truncated file
// without an error. The check follows the block headers of RFC 8878 and decompresses nothing.
func CheckZstd(ctx context.Context, file *io.SectionReader) error {
	const repeatedByte = 1 // the type of block that stores one byte, whatever its size
	var b [zstd.HeaderMaxSize + 8]byte
	at := int64(0)
	for at < file.Size() && ctx.Err() == nil {
		var frame zstd.Header
		if n, _ := file.ReadAt(b[:], at); frame.Decode(b[:n]) != nil {
			return errZstdTruncated
		}
		at += int64(frame.HeaderSize) + int64(frame.SkippableSize)
		for last := frame.Skippable; !last && ctx.Err() == nil; {
			if n, _ := file.ReadAt(b[:3], at); n < 3 {
				return errZstdTruncated
			}
			header := int64(b[0]) | int64(b[1])<<8 | int64(b[2])<<16
			size := header >> 3
			if header>>1&3 == repeatedByte {
				size = 1
			}
			at, last = at+3+size, header&1 != 0
		}
		if frame.HasCheckSum {
			at += 4
		}
	}
	if at != file.Size() {
		return cmp.Or(ctx.Err(), errZstdTruncated)
	}
	return nil
}
