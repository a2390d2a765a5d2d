package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// docs/internals/formats/snapshot.md draws the stream.
const (
	streamMagic   = "RNLS"
	streamWhole   = 1 // versions
	streamPartial = 2
	streamFixed   = 16

	chunkBytes    = 256 << 10
	maxChunkBytes = 32 << 20
	maxStateBytes = 1 << 20
	rowHead       = 8
)

// ErrStream: a stream is not what a sender has sent. Nothing of it was used.
var ErrStream = errors.New("the snapshot is corrupt")

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrStream, fmt.Errorf(format, args...))
}

// encoder writes a stream. Its memory is a chunk.
type encoder struct {
	to   io.Writer
	sum  uint32 // of all so far
	buf  []byte // the chunk being filled, after room for its length
	rows uint64
}

// begin writes the header of a stream that leaves out the rows in kept.
func (e *encoder) begin(group uint32, s State, kept []storage.Span) error {
	version := uint32(streamWhole)
	if len(kept) > 0 {
		version = streamPartial
	}
	state := s.encode(key.Stable(group, appliedName))
	b := append(make([]byte, 0, streamFixed+len(state)+4), streamMagic...)
	b = binary.LittleEndian.AppendUint32(b, version)
	b = binary.LittleEndian.AppendUint32(b, group)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(state)))
	b = append(b, state...)
	if version == streamPartial {
		b = appendOffer(b, kept)
	}
	e.buf = make([]byte, 4, chunkBytes+4)
	return e.write(b)
}

// write sends b, which has room for a sum, and the sum.
func (e *encoder) write(b []byte) error {
	e.sum = crc32.Update(e.sum, castagnoli, b)
	_, err := e.to.Write(binary.LittleEndian.AppendUint32(b, e.sum))
	return err
}

func (e *encoder) row(k, v []byte) error {
	n := rowHead + len(k) + len(v)
	if n > maxChunkBytes {
		return fmt.Errorf("the row with key %x has %d bytes", k, len(v))
	}
	if len(e.buf) > 4 && len(e.buf)+n > chunkBytes {
		if err := e.flush(); err != nil {
			return err
		}
	}
	e.buf = binary.LittleEndian.AppendUint32(e.buf, uint32(len(k)))
	e.buf = binary.LittleEndian.AppendUint32(e.buf, uint32(len(v)))
	e.buf = append(append(e.buf, k...), v...)
	e.rows++
	return nil
}

func (e *encoder) flush() error {
	binary.LittleEndian.PutUint32(e.buf, uint32(len(e.buf)-4))
	err := e.write(e.buf)
	if cap(e.buf) > 4*chunkBytes { // after a large row
		e.buf = make([]byte, 4, chunkBytes+4)
	}
	e.buf = e.buf[:4]
	return err
}

func (e *encoder) end() error {
	if len(e.buf) > 4 {
		if err := e.flush(); err != nil {
			return err
		}
	}
	return e.write(binary.LittleEndian.AppendUint64(make([]byte, 4, 16), e.rows))
}

// decoder reads a stream. A row is told only after its chunk was checked.
type decoder struct {
	from  io.Reader
	sum   uint32
	buf   []byte // reused
	rest  []byte // of the chunk
	rows  uint64
	bytes int64          // read, without sums
	kept  []storage.Span // what the header says is left out
}

func (d *decoder) begin(group uint32) (State, error) {
	b, err := d.read(streamFixed)
	if err != nil {
		return State{}, err
	}
	version := binary.LittleEndian.Uint32(b[4:])
	if string(b[:4]) != streamMagic || version != streamWhole && version != streamPartial {
		return State{}, malformed("it begins with %x, version %d", b[:4], version)
	}
	if g := binary.LittleEndian.Uint32(b[8:]); g != group {
		return State{}, malformed("it belongs to group %d", g)
	}
	n := binary.LittleEndian.Uint32(b[12:])
	if n > maxStateBytes {
		return State{}, malformed("its state has %d bytes", n)
	}
	if b, err = d.read(int(n)); err != nil {
		return State{}, err
	}
	s, err := decode(key.Stable(group, appliedName), b)
	if err != nil {
		return State{}, malformed("its state: %w", err)
	}
	if version == streamPartial {
		if err := d.offer(); err != nil {
			return State{}, err
		}
	}
	return s, d.check()
}

func (d *decoder) offer() error {
	b, err := d.read(4)
	if err != nil {
		return err
	}
	n := binary.LittleEndian.Uint32(b)
	if n > maxOfferBytes {
		return malformed("its offer has %d bytes", n)
	}
	if b, err = d.read(int(n)); err != nil {
		return err
	}
	if d.kept, err = decodeOffer(b); err != nil {
		return malformed("%w", err)
	}
	return nil
}

// read reads n bytes, which hold until the next call, and counts them in.
func (d *decoder) read(n int) ([]byte, error) {
	if cap(d.buf) < n {
		d.buf = make([]byte, n)
	}
	b := d.buf[:n]
	if _, err := io.ReadFull(d.from, b); err != nil {
		return nil, ended(err)
	}
	d.sum = crc32.Update(d.sum, castagnoli, b)
	d.bytes += int64(n)
	return b, nil
}

// check reads the sum of everything so far.
func (d *decoder) check() error {
	var b [4]byte
	if _, err := io.ReadFull(d.from, b[:]); err != nil {
		return ended(err)
	}
	if binary.LittleEndian.Uint32(b[:]) != d.sum {
		return malformed("checksum mismatch")
	}
	return nil
}

func ended(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return malformed("it is truncated")
	}
	return err
}

// row is the next row, which holds until the next call; io.EOF after the last.
func (d *decoder) row() (k, v []byte, err error) {
	if len(d.rest) == 0 {
		if err := d.chunk(); err != nil {
			return nil, nil, err
		}
	}
	if len(d.rest) < rowHead {
		return nil, nil, malformed("a row of %d bytes", len(d.rest))
	}
	kl, vl := uint64(binary.LittleEndian.Uint32(d.rest)), uint64(binary.LittleEndian.Uint32(d.rest[4:]))
	d.rest = d.rest[rowHead:]
	if kl+vl > uint64(len(d.rest)) {
		return nil, nil, malformed("a row is longer than its chunk")
	}
	k, v, d.rest = d.rest[:kl], d.rest[kl:kl+vl], d.rest[kl+vl:]
	d.rows++
	return k, v, nil
}

func (d *decoder) chunk() error {
	b, err := d.read(4)
	if err != nil {
		return err
	}
	n := binary.LittleEndian.Uint32(b)
	if n == 0 {
		return d.end()
	}
	if n > maxChunkBytes {
		return malformed("a chunk of %d bytes", n)
	}
	if d.rest, err = d.read(int(n)); err != nil {
		return err
	}
	return d.check()
}

func (d *decoder) end() error {
	b, err := d.read(8)
	if err != nil {
		return err
	}
	rows := binary.LittleEndian.Uint64(b)
	if err := d.check(); err != nil {
		return err
	}
	if rows != d.rows {
		return malformed("%d of %d rows", d.rows, rows)
	}
	if _, err := io.ReadFull(d.from, d.buf[:1]); err != nil {
		return err // io.EOF, if nothing is wrong
	}
	return malformed("it has trailing data")
}
