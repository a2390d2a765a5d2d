// Package pack writes the content of objects in the formats that Firehose has for them,
// and one more, Zstandard. It knows no records and no destinations.
//
// The same content gives the same bytes, so that an object that is written again is the
// one that was there. Another release may compress the same content differently.
package pack

import (
	"archive/zip"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
)

// Format is how an object is compressed, in the words of the Firehose API.
type Format string

// The formats. The zero value is None.
const (
	None         Format = "UNCOMPRESSED"
	Gzip         Format = "GZIP"
	Zip          Format = "ZIP"
	Snappy       Format = "Snappy"
	HadoopSnappy Format = "HADOOP_SNAPPY"
	Zstd         Format = "ZSTD" // not of Firehose
)

// SnappyJava is the stream format of snappy-java, which Firehose writes for the compression
// that its API calls Snappy. The Format named Snappy is Google's framing format.
const SnappyJava Format = "snappy-java"

// Formats returns the formats that the APIs accept.
func Formats() []Format { return []Format{None, Gzip, Zip, Snappy, HadoopSnappy, Zstd} }

// Extension is what the names of objects of the format end with.
func (f Format) Extension() string {
	switch f {
	case Gzip:
		return ".gz"
	case Zip:
		return ".zip"
	case Snappy, SnappyJava:
		return ".snappy"
	case HadoopSnappy:
		return ".hsnappy"
	case Zstd:
		return ".zst"
	}
	return ""
}

// level compresses about three times as fast as the default, to objects a tenth larger.
const level = 1

// NewWriter compresses what is written to it into w. Close ends the object and leaves w
// open. name is that of the object: an archive has an entry of that name.
func NewWriter(w io.Writer, f Format, name string) (io.WriteCloser, error) {
	switch f {
	case None, "":
		return open{w}, nil
	case Gzip:
		return newGzip(w), nil
	case Zip:
		return newArchive(w, strings.TrimSuffix(path.Base(name), f.Extension()))
	case Snappy:
		return s2.NewWriter(w, s2.WriterSnappyCompat(), s2.WriterConcurrency(1)), nil
	case HadoopSnappy:
		return newHadoop(w), nil
	case SnappyJava:
		return newSnappyJava(w), nil
	case Zstd:
		return zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
	}
	return nil, fmt.Errorf("unknown compression %.50q", string(f))
}

// open is a writer that has nothing to close.
type open struct{ io.Writer }

func (open) Close() error { return nil }

// archive is a ZIP archive with one entry.
type archive struct {
	io.Writer // the entry

	zip *zip.Writer
}

func newArchive(w io.Writer, entry string) (io.WriteCloser, error) {
	z := zip.NewWriter(w)
	z.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) { return flate.NewWriter(w, level) })
	e, err := z.Create(entry)
	return &archive{e, z}, err
}

func (a *archive) Close() error { return a.zip.Close() }
