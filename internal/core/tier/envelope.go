package tier

import (
	"context"
	"hash/crc32"
	"sort"

	"github.com/runnel-io/runnel/stream"
)

// An envelope is an object of versionPlain whose records hold the bytes of another object. Older backup
// clients scan every object that they copy and reject compression, so they are given envelopes.
// docs/internals/formats/backup.md draws the format.
//
// A client needs an envelope's Ref before it decides to download it, so the Ref must not depend on the
// bytes inside. Each record therefore ends in the CRC32C of its block up to there, which gives every
// block the same checksum. That checksum still detects any later damage.
const (
	envelopeChunkBytes = 1 << 20
	envelopeOverhead   = lengthBytes + stream.BlockOverhead + stream.BlockRecordOverhead + sumBytes // per chunk
	envelopePartBytes  = envelopeChunkBytes - envelopeOverhead
	envelopePartOffset = envelopeOverhead - 2*sumBytes // in its chunk

	// crcResidue is the CRC32C of any bytes that end in their own CRC32C.
	crcResidue = 0x48674bc7
)

// Envelope returns the Ref of the object's envelope.
func (r Ref) Envelope() Ref {
	x := r.envelopeIndex()
	b := x.encode()
	return Ref{Name: r.Name, Bytes: x.storedBytes() + int64(len(b)), IndexBytes: uint32(len(b)), Sum: le.Uint32(b[len(b)-sumBytes:])}
}

func (r Ref) envelopeIndex() *index {
	// The stream field ties the envelope's checksum to the object's.
	x := &index{stream: stream.StreamID(uint64(r.IndexBytes)<<32 | uint64(r.Sum))}
	sum := crc32.Checksum(le.AppendUint32(nil, crcResidue), castagnoli)
	for i := int64(0); i*envelopePartBytes < r.Bytes && i < maxChunks; i++ {
		x.chunks = append(x.chunks, chunk{
			bytes:   uint32(min(envelopePartBytes, r.Bytes-i*envelopePartBytes) + envelopeOverhead),
			records: 1, sum: sum, first: stream.Position(i + 1), last: stream.Position(i + 1),
			before: uint64(i), offset: i * envelopeChunkBytes,
		})
	}
	return x
}

// EnvelopeOffset returns where an object's byte is in its envelope, and the most bytes of the object
// that are contiguous from there.
func EnvelopeOffset(offset int64) (at, contiguous int64) {
	part, within := offset/envelopePartBytes, offset%envelopePartBytes
	return part*envelopeChunkBytes + envelopePartOffset + within, envelopePartBytes - within
}

// ReadEnvelope returns length bytes of an object's envelope, or fewer at its end. offset must be inside
// the envelope. It verifies the object's bytes, because the recipient can only verify the envelope.
func ReadEnvelope(ctx context.Context, store Source, ref Ref, offset, length int64) ([]byte, error) {
	if err := ref.validate(); err != nil {
		return nil, corrupt(ref.Name, err)
	}
	x := ref.envelopeIndex()
	count := int64(len(x.chunks))
	from, to := min(offset/envelopeChunkBytes, count-1), min((offset+length-1)/envelopeChunkBytes+1, count)
	data, err := readVerified(ctx, store, ref, from*envelopePartBytes, min(to*envelopePartBytes, ref.Bytes))
	if err != nil {
		return nil, err
	}
	out := make([]byte, 0, int64(len(data))+(to-from)*envelopeOverhead)
	var record []byte
	for _, c := range x.chunks[from:to] {
		size := c.bytes - envelopeOverhead
		record, data = le.AppendUint32(append(record[:0], data[:size]...), 0), data[size:]
		out = le.AppendUint32(out, c.bytes-lengthBytes)
		start := len(out)
		out = stream.AppendBlock(out, stream.BlockHeader{First: c.first}, []stream.Record{{Data: record}})
		out = out[:len(out)-2*sumBytes] // replace the record's placeholder and the block's checksum
		out = le.AppendUint32(out, crc32.Checksum(out[start:], castagnoli))
		out = le.AppendUint32(out, crcResidue)
	}
	if to == count {
		out = append(out, x.encode()...)
	}
	out = out[offset-from*envelopeChunkBytes:]
	return out[:min(length, int64(len(out)))], nil
}

// readVerified returns a range of an object's stored bytes, after checking every page that it overlaps.
func readVerified(ctx context.Context, store Source, ref Ref, from, to int64) ([]byte, error) {
	x, encodedIndex, err := readEncodedIndex(ctx, store, ref)
	if err != nil {
		return nil, err
	}
	out := make([]byte, 0, to-from)
	keep := func(offset int64, b []byte) {
		out = append(out, b[max(from-offset, 0):min(to-offset, int64(len(b)))]...)
	}
	first := sort.Search(len(x.chunks), func(i int) bool { return x.pageOf(i).end() > from })
	end := sort.Search(len(x.chunks), func(i int) bool { return x.pageOf(i).offset >= to })
	if first < end {
		d := download{store: store, name: ref.Name, offset: x.pageOf(first).offset, end: x.pageOf(end - 1).end()}
		defer d.close()
		var (
			loaded contents
			buffer []byte
		)
		for i := first; i < end; {
			p := x.pageOf(i)
			stored := loaded.prepare(p, &buffer)
			if err := d.read(ctx, stored); err != nil {
				return nil, err
			}
			if err := loaded.parse(x, p, stored); err != nil {
				return nil, corrupt(ref.Name, err)
			}
			keep(p.offset, stored)
			i = p.to
		}
	}
	if to > ref.indexOffset() {
		keep(ref.indexOffset(), encodedIndex)
	}
	return out, nil
}
