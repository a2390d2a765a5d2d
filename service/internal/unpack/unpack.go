// Package unpack undoes the aggregation and compression that producers apply to records.
package unpack

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"sync"

	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/stream"
)

// MaxDataBytes is the most that a record is decompressed to.
const MaxDataBytes = 10 << 20

// maxParts bounds the memory for splitting an aggregate. A larger one is treated as a plain record.
const maxParts = 1 << 17

// Parts returns the records in a KPL aggregate, or else r itself.
func Parts(r stream.Record) (parts []stream.Record, aggregated bool) {
	if n := packing.Count(r.Data); n > 0 && n <= maxParts {
		if parts, ok := packing.Split(r.Data); ok {
			return parts, true
		}
	}
	return []stream.Record{r}, false
}

// Content is the data of a record after decompression.
type Content struct {
	Data        []byte
	Compression string // empty if Data is as stored
	Err         error  // why compressed data was left as stored
	Expanded    int    // bytes that decompression produced, even if gzip then failed
}

var (
	gzipMagic   = []byte{0x1f, 0x8b, 8}
	gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}
	errTooLarge = fmt.Errorf("the data expands to more than %d MiB", MaxDataBytes>>20)
)

// Decompress undoes gzip, and the zstd compression of Runnel's producer.
func Decompress(stored []byte) Content {
	name, decompress := "zstd", packing.Decompress
	if bytes.HasPrefix(stored, gzipMagic) {
		name, decompress = "gzip", gunzip
	}
	data, err := decompress(stored)
	switch {
	case err != nil:
		return Content{Data: stored, Expanded: len(data), Err: fmt.Errorf("cannot decompress %s: %w", name, err)}
	case bytes.Equal(data, stored):
		return Content{Data: stored}
	}
	return Content{Data: data, Compression: name, Expanded: len(data)}
}

// gunzip returns what it has decompressed, also with an error.
func gunzip(stored []byte) ([]byte, error) {
	r := gzipReaders.Get().(*gzip.Reader)
	defer gzipReaders.Put(r)
	if err := r.Reset(bytes.NewReader(stored)); err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(r, MaxDataBytes+1))
	if len(data) > MaxDataBytes {
		return data, errTooLarge
	}
	return data, err
}
