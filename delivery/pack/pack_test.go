package pack

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
)

// unpack reads the formats with other code than wrote them, where there is some.
func unpack(t *testing.T, f Format, b []byte) []byte {
	t.Helper()
	var r io.Reader = bytes.NewReader(b)
	var err error
	switch f {
	case Gzip:
		r, err = gzip.NewReader(r)
	case Zip:
		var z *zip.Reader
		if z, err = zip.NewReader(bytes.NewReader(b), int64(len(b))); err == nil {
			if len(z.File) != 1 || z.File[0].Name != "some-object" {
				t.Fatalf("entries %+v", z.File)
			}
			r, err = z.File[0].Open()
		}
	case Snappy:
		r = s2.NewReader(r, s2.ReaderMaxBlockSize(64<<10)) // as much as a block of Snappy may have
	case SnappyJava:
		if !bytes.HasPrefix(b, []byte("\x82SNAPPY\x00")) {
			t.Fatalf("the stream begins with %.8q", b)
		}
		var out []byte
		out, err = xerial.Decode(b)
		r = bytes.NewReader(out)
	case HadoopSnappy:
		r = bytes.NewReader(unblock(t, b))
	case Zstd:
		r, err = zstd.NewReader(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	out, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func unblock(t *testing.T, b []byte) (out []byte) {
	t.Helper()
	for len(b) > 0 {
		whole, packed := binary.BigEndian.Uint32(b), binary.BigEndian.Uint32(b[4:])
		block, err := s2.Decode(nil, b[8:8+packed])
		if err != nil || len(block) != int(whole) || max(whole, packed) > 256<<10 {
			t.Fatalf("block of %d bytes, said to be %d: %v", len(block), whole, err)
		}
		out, b = append(out, block...), b[8+packed:]
	}
	return out
}

func TestFormats(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, size := range []int{0, 1, 5000, hadoopBlock, 3*hadoopBlock + 7} {
		content := make([]byte, size)
		for i := range content {
			content[i] = "abcdefgh"[random.IntN(8)]
		}
		for _, f := range append(Formats(), "", SnappyJava) {
			write := func() []byte {
				var b bytes.Buffer
				w, err := NewWriter(&b, f, "a/prefix/some-object"+f.Extension())
				if err != nil {
					t.Fatal(err)
				}
				for rest := content; len(rest) > 0; {
					n := min(len(rest), 1000)
					if _, err := w.Write(rest[:n]); err != nil {
						t.Fatal(err)
					}
					rest = rest[n:]
				}
				if err := w.Close(); err != nil {
					t.Fatal(err)
				}
				return b.Bytes()
			}
			packed := write()
			if got := unpack(t, f, packed); !bytes.Equal(got, content) {
				t.Errorf("%s: %d bytes come back as %d others", f, size, len(got))
			}
			if !bytes.Equal(write(), packed) {
				t.Errorf("%s: %d bytes are packed in two ways", f, size)
			}
		}
	}
	if _, err := NewWriter(io.Discard, "RAR", ""); err == nil {
		t.Error("there is a format RAR")
	}
}

// Hadoop's reader fails on a block that exceeds its buffer after compression.
func TestHadoopBlocksOfIncompressibleData(t *testing.T) {
	content := make([]byte, 1<<20)
	if _, err := rand.NewChaCha8([32]byte{}).Read(content); err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	w := newHadoop(&b)
	if _, err := w.Write(content); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(unblock(t, b.Bytes()), content) {
		t.Error("the content changed")
	}
}
