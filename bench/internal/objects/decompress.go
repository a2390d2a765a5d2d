package objects

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"github.com/runnel-io/runnel/delivery/pack"
)

// maxObjectBytes limits an object before and after decompression. It is twice the largest buffer.
const maxObjectBytes = 256 << 20

var (
	errTooLarge  = fmt.Errorf("the object has more than %d MiB", maxObjectBytes>>20)
	errTruncated = errors.New("a Snappy block is truncated")
)

const (
	snappyJavaMagic  = "\x82SNAPPY\x00"
	snappyJavaHeader = len(snappyJavaMagic) + 8 // two version numbers follow the magic
)

// decompress reverses pack.NewWriter.
func decompress(stored []byte, format pack.Format) ([]byte, error) {
	switch format {
	case pack.None, "":
		return stored, nil
	case pack.Gzip:
		r, err := gzip.NewReader(bytes.NewReader(stored))
		if err != nil {
			return nil, err
		}
		return readAll(r)
	case pack.Zip:
		return unzip(stored)
	case pack.Zstd:
		r, err := zstd.NewReader(bytes.NewReader(stored), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxObjectBytes))
		if err != nil {
			return nil, err
		}
		defer r.Close()
		return readAll(r)
	case pack.HadoopSnappy:
		return snappyBlocks(stored, 8)
	case pack.Snappy: // the APIs use this name for both stream formats
		if len(stored) >= snappyJavaHeader && bytes.HasPrefix(stored, []byte(snappyJavaMagic)) {
			return snappyBlocks(stored[snappyJavaHeader:], 4)
		}
		return readAll(s2.NewReader(bytes.NewReader(stored)))
	}
	return nil, fmt.Errorf("unknown compression %.50q", string(format))
}

func readAll(r io.Reader) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(r, maxObjectBytes+1))
	if len(content) > maxObjectBytes {
		return nil, errTooLarge
	}
	return content, err
}

func unzip(stored []byte) ([]byte, error) {
	archive, err := zip.NewReader(bytes.NewReader(stored), int64(len(stored)))
	if err != nil {
		return nil, err
	}
	if len(archive.File) != 1 {
		return nil, fmt.Errorf("the archive has %d entries instead of one", len(archive.File))
	}
	entry, err := archive.File[0].Open()
	if err != nil {
		return nil, err
	}
	defer func() { _ = entry.Close() }() // it was only read
	return readAll(entry)
}

// snappyBlocks decodes raw Snappy blocks. Each has a header of so many bytes, whose last four are
// the compressed length.
func snappyBlocks(stored []byte, header int) (content []byte, err error) {
	var decoded []byte
	for len(stored) > 0 {
		if len(stored) < header {
			return nil, errTruncated
		}
		length := int64(binary.BigEndian.Uint32(stored[header-4:]))
		if stored = stored[header:]; length > int64(len(stored)) {
			return nil, errTruncated
		}
		if size, _ := s2.DecodedLen(stored[:length]); size > maxObjectBytes-len(content) { // Decode reports the error
			return nil, errTooLarge
		}
		if decoded, err = s2.Decode(decoded, stored[:length]); err != nil {
			return nil, err
		}
		content, stored = append(content, decoded...), stored[length:]
	}
	return content, nil
}
