// Package textprep identifies and checks data files by their content, and rewrites the text files that
// DuckDB cannot read as they are. All of it streams, in memory that does not grow with the file.
package textprep

import (
	"archive/zip"
	"bufio"
	"bytes"
	"compress/bzip2"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"
)

// Container is the outermost format of a file, by the name that errors use for it.
type Container string

// The containers that callers treat specially. DuckDB knows the first three by these names.
const (
	Plain   Container = "uncompressed"
	Gzip    Container = "gzip"
	Zstd    Container = "zstd"
	Parquet Container = "Parquet"
)

const (
	zipArchive   Container = "ZIP"
	bzip         Container = "bzip2"
	deflate      Container = "deflate"
	snappyFramed Container = "Snappy"
	snappyJava   Container = "snappy-java"
	snappyHadoop Container = "Hadoop Snappy"
)

const (
	snappyJavaMagic = "\x82SNAPPY\x00"
	maxBlockBytes   = 8 << 20 // of a Snappy block or a ZIP directory
	maxWindowBytes  = 32 << 20
)

var magics = []struct {
	prefix    string
	container Container
}{
	{"\x1f\x8b", Gzip},
	{"\x28\xb5\x2f\xfd", Zstd},
	{"PAR1\x15", Parquet},
	{"PK\x03\x04", zipArchive},
	{"\xff\x06\x00\x00sNaPpY", snappyFramed},
	{snappyJavaMagic, snappyJava},
	{"Obj\x01\x02", "Avro"},
	{"Obj\x01\x04", "Avro"},
	{"Obj\x01\x06", "Avro"},
	{"SEQ\x06", "SequenceFile"},
	{"\x04\x22\x4d\x18", "LZ4"},
	{"\x89LZO", "LZO"},
	{"\xfd7zXZ", "XZ"},
	{"\xd0\xcf\x11\xe0", "Excel"},
}

// extensions identify the formats that have no magic number.
var extensions = map[string]Container{".deflate": deflate, ".lz4": "LZ4", ".lzo_deflate": "LZO", ".br": "Brotli"}

// Detect identifies a file. The content decides, because delivered objects can have any extension or none.
func Detect(file *io.SectionReader, name string) (Container, error) {
	var buffer [16]byte
	n, err := file.ReadAt(buffer[:], 0)
	if err != nil && err != io.EOF {
		return "", err
	}
	head := string(buffer[:n])
	for _, m := range magics {
		if strings.HasPrefix(head, m.prefix) {
			return m.container, nil
		}
	}
	// Text may begin with these letters too, so a second mark must confirm them.
	switch {
	case strings.HasPrefix(head, "PAR1") && hasAt(file, file.Size()-4, "PAR1"):
		return Parquet, nil
	case strings.HasPrefix(head, "ORC") && hasAt(file, file.Size()-5, "\x03ORC"):
		return "ORC", nil
	case strings.HasPrefix(head, "BZh") && hasAt(file, 4, "1AY&SY"):
		return bzip, nil
	case isHadoopSnappy(buffer[:n]):
		return snappyHadoop, nil
	}
	if c, ok := extensions[strings.ToLower(path.Ext(name))]; ok {
		return c, nil
	}
	return Plain, nil
}

func hasAt(file io.ReaderAt, offset int64, want string) bool {
	b := make([]byte, len(want))
	n, _ := file.ReadAt(b, offset)
	return string(b[:n]) == want
}

// isHadoopSnappy looks for a block's uncompressed length, which the Snappy data repeats.
func isHadoopSnappy(head []byte) bool {
	if len(head) < 10 || head[0] != 0 {
		return false
	}
	inner, _ := binary.Uvarint(head[8:])
	return inner > 0 && inner == uint64(binary.BigEndian.Uint32(head))
}

// Open returns the decompressed content of a file.
func Open(file *io.SectionReader, c Container) (io.ReadCloser, error) {
	r := io.NewSectionReader(file, 0, file.Size())
	switch c {
	case Plain:
		return io.NopCloser(r), nil
	case Gzip:
		return gzip.NewReader(r)
	case deflate:
		return zlib.NewReader(r)
	case bzip:
		return io.NopCloser(bzip2.NewReader(r)), nil
	case Zstd:
		d, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(maxWindowBytes))
		if err != nil {
			return nil, err
		}
		return d.IOReadCloser(), nil
	case snappyFramed:
		return io.NopCloser(s2.NewReader(r, s2.ReaderMaxBlockSize(64<<10))), nil
	case snappyJava, snappyHadoop:
		return io.NopCloser(&snappyBlocks{source: bufio.NewReader(r), hadoop: c == snappyHadoop}), nil
	case zipArchive:
		return openZip(r)
	}
	return nil, fmt.Errorf("the %s format is not supported", c)
}

// openZip reads an archive with one entry, which is what delivery writes.
func openZip(file *io.SectionReader) (io.ReadCloser, error) {
	limited := &limitedReaderAt{file, maxBlockBytes} // zip.NewReader keeps the whole directory in memory
	archive, err := zip.NewReader(limited, file.Size())
	if err != nil {
		return nil, err
	}
	if len(archive.File) != 1 {
		return nil, fmt.Errorf("it is a ZIP archive or a spreadsheet with %d entries; only archives with one entry are supported", len(archive.File))
	}
	limited.left = file.Size() + maxBlockBytes
	return archive.File[0].Open()
}

type limitedReaderAt struct {
	source io.ReaderAt
	left   int64
}

func (l *limitedReaderAt) ReadAt(p []byte, offset int64) (int, error) {
	if l.left -= int64(len(p)); l.left < 0 {
		return 0, errors.New("the ZIP archive has too many entries")
	}
	return l.source.ReadAt(p, offset)
}

// snappyBlocks reads raw Snappy blocks that each follow their compressed length. Hadoop puts the
// uncompressed length before each run of blocks, and snappy-java a header before each stream.
type snappyBlocks struct {
	source           *bufio.Reader
	hadoop           bool
	owed             int // uncompressed bytes that Hadoop's current run still lacks
	encoded          bytes.Buffer
	decoded, pending []byte
}

func (s *snappyBlocks) Read(p []byte) (int, error) {
	for len(s.pending) == 0 {
		if _, err := s.source.Peek(1); err != nil && s.owed == 0 {
			return 0, err
		}
		if err := s.next(); err == io.EOF {
			return 0, io.ErrUnexpectedEOF
		} else if err != nil {
			return 0, err
		}
	}
	n := copy(p, s.pending)
	s.pending = s.pending[n:]
	return n, nil
}

func (s *snappyBlocks) next() error {
	if magic, _ := s.source.Peek(len(snappyJavaMagic)); string(magic) == snappyJavaMagic {
		_, err := s.source.Discard(len(snappyJavaMagic) + 8) // two version numbers follow
		return err
	}
	var length uint32
	if err := binary.Read(s.source, binary.BigEndian, &length); err != nil {
		return err
	}
	if s.hadoop && s.owed == 0 {
		s.owed = int(length)
		return nil
	}
	s.encoded.Reset()
	if _, err := io.CopyN(&s.encoded, s.source, int64(min(length, maxBlockBytes))); err != nil {
		return err
	}
	size, err := s2.DecodedLen(s.encoded.Bytes())
	if err != nil || length > maxBlockBytes || size > maxBlockBytes || s.hadoop && size > s.owed {
		return fmt.Errorf("a Snappy block is corrupt or larger than %d MiB", maxBlockBytes>>20)
	}
	if s.hadoop {
		s.owed -= size
	}
	s.decoded, err = s2.Decode(s.decoded[:cap(s.decoded)], s.encoded.Bytes())
	s.pending = s.decoded
	return err
}
