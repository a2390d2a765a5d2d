package pack

import (
	"encoding/binary"
	"io"

	"github.com/klauspost/compress/s2"
)

const (
	// hadoopBuffer is the default buffer of Hadoop's SnappyCodec. A block must fit in it both
	// before and after compression.
	hadoopBuffer = 256 << 10
	// hadoopBlock leaves room for incompressible data to grow, as Hadoop's own writer does.
	hadoopBlock = hadoopBuffer - (hadoopBuffer/6 + 32)

	// snappyJavaBlock is the default block size of snappy-java's SnappyOutputStream.
	snappyJavaBlock = 32 << 10
	// snappyJavaHeader is the magic number, the version, and the oldest version that can read it.
	snappyJavaHeader = "\x82SNAPPY\x00" + "\x00\x00\x00\x01" + "\x00\x00\x00\x01"
)

// blockWriter writes raw Snappy blocks, each preceded by its compressed length. All lengths
// are 32-bit big-endian integers.
type blockWriter struct {
	w         io.Writer
	size      int    // of a block before compression
	rawLength bool   // the uncompressed length precedes the compressed length
	pending   []byte // written before the next block; initially the stream's header
	block     []byte
	encoded   []byte
}

func newHadoop(w io.Writer) *blockWriter {
	return &blockWriter{w: w, size: hadoopBlock, rawLength: true}
}

func newSnappyJava(w io.Writer) *blockWriter {
	return &blockWriter{w: w, size: snappyJavaBlock, pending: []byte(snappyJavaHeader)}
}

func (b *blockWriter) Write(p []byte) (n int, err error) {
	for len(p) > 0 {
		if b.block == nil {
			b.block = make([]byte, 0, b.size)
		}
		taken := min(len(p), b.size-len(b.block))
		b.block = append(b.block, p[:taken]...)
		n, p = n+taken, p[taken:]
		if len(b.block) == b.size {
			if err := b.flush(); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

func (b *blockWriter) flush() error {
	out := b.pending
	if len(b.block) > 0 {
		b.encoded = s2.EncodeSnappy(b.encoded[:cap(b.encoded)], b.block)
		if b.rawLength {
			out = binary.BigEndian.AppendUint32(out, uint32(len(b.block)))
		}
		out = binary.BigEndian.AppendUint32(out, uint32(len(b.encoded)))
		out = append(out, b.encoded...)
	}
	b.block, b.pending = b.block[:0], out[:0]
	if len(out) == 0 {
		return nil
	}
	_, err := b.w.Write(out)
	return err
}

func (b *blockWriter) Close() error { return b.flush() }
