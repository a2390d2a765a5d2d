package textobject

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"path"

	"github.com/klauspost/compress/s2"

	"github.com/runnel-io/runnel/service/internal/textprep"
)

const blockBytes = 32 << 10

// codec is the compression that Trino expects for an extension.
type codec struct {
	container textprep.Container // "" if the node cannot read it
	encode    encoder            // nil for plain text, and if the node cannot write it
}

// encoder appends the framing and content of the pending block. To spare the node's CPU, gzip and zstd
// use their uncompressed blocks.
type encoder func(out []byte, b *blocks, last bool) []byte

func codecOf(key string) codec {
	switch path.Ext(key) {
	case ".gz":
		return codec{textprep.Gzip, gzipBlock}
	case ".zst":
		return codec{textprep.Zstd, zstdBlock}
	case ".snappy":
		return codec{"Hadoop Snappy", snappyBlock}
	case ".bz2":
		return codec{container: "bzip2"}
	case ".deflate":
		return codec{container: "deflate"}
	case ".lz4", ".lzo", ".lzo_deflate":
		return codec{}
	}
	return codec{container: textprep.Plain}
}

// blocks encodes text in blocks of a fixed size, so the output does not depend on the sizes of the writes.
type blocks struct {
	to           io.Writer
	encode       encoder
	pending, out []byte
	before       digest // of the text before the pending block
}

func newBlocks(to io.Writer, encode encoder) *blocks { return &blocks{to: to, encode: encode} }

func (b *blocks) Write(p []byte) (int, error) {
	if b.encode == nil {
		return b.to.Write(p)
	}
	for rest := p; len(rest) > 0; {
		if len(b.pending) == blockBytes {
			if err := b.flush(false); err != nil {
				return 0, err
			}
		}
		n := min(len(rest), blockBytes-len(b.pending))
		b.pending, rest = append(b.pending, rest[:n]...), rest[n:]
	}
	return len(p), nil
}

func (b *blocks) Close() error {
	if b.encode == nil {
		return nil
	}
	return b.flush(true)
}

func (b *blocks) flush(last bool) error {
	b.out = b.encode(b.out[:0], b, last)
	_, _ = b.before.Write(b.pending)
	b.pending = b.pending[:0]
	_, err := b.to.Write(b.out)
	return err
}

func bit(set bool) byte {
	if set {
		return 1
	}
	return 0
}

// gzipBlock follows RFC 1951 and RFC 1952.
func gzipBlock(out []byte, b *blocks, last bool) []byte {
	if b.before.size == 0 {
		out = append(out, "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"...)
	}
	n := len(b.pending)
	out = append(append(out, bit(last), byte(n), byte(n>>8), ^byte(n), ^byte(n>>8)), b.pending...)
	if last {
		out = binary.LittleEndian.AppendUint32(out, crc32.Update(b.before.crc, crc32.IEEETable, b.pending))
		out = binary.LittleEndian.AppendUint32(out, uint32(b.before.size)+uint32(n))
	}
	return out
}

// zstdBlock follows RFC 8878, with a window of 128 KiB.
func zstdBlock(out []byte, b *blocks, last bool) []byte {
	if b.before.size == 0 {
		out = append(out, "\x28\xb5\x2f\xfd\x00\x38"...)
	}
	n := len(b.pending) << 3
	return append(append(out, byte(n)|bit(last), byte(n>>8), byte(n>>16)), b.pending...)
}

func snappyBlock(out []byte, b *blocks, _ bool) []byte {
	if len(b.pending) == 0 {
		return out
	}
	encoded := s2.EncodeSnappy(nil, b.pending)
	out = binary.BigEndian.AppendUint32(out, uint32(len(b.pending)))
	return append(binary.BigEndian.AppendUint32(out, uint32(len(encoded))), encoded...)
}
