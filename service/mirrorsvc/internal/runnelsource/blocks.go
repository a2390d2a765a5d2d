package runnelsource

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

// The encoding of ReadResponse.blocks is drawn in docs/internals/formats/mirror-protocol.md.

const (
	// recordCost is the size of a mirror.Record. It is a constant because both sides must agree on it.
	recordCost = 72
	// maxCredit has room for the largest block, both compressed and expanded.
	maxCredit = 32 << 20
)

var errMalformed = stream.Errorf(stream.CodeUnavailable, "the source sent a malformed page")

func count(b stream.ReadBlock) int { return int(b.Last-b.First) + 1 }

// origins returns the origins of the records that the reader gets.
func origins(b stream.ReadBlock) []stream.Origin {
	if len(b.Origins) == 0 {
		return nil
	}
	return b.Origins[b.First-b.Block.Header().First:][:count(b)]
}

func encodedSize(b stream.ReadBlock) int {
	n := protowire.SizeBytes(len(b.Block.Encoded())) + 4 + 4 + 1
	for _, o := range origins(b) {
		n += protowire.SizeBytes(len(o.Number)) + 8
	}
	return n
}

// decodedSize returns the memory that a reader needs for a block besides its encoding.
func decodedSize(b stream.Block, records int) int {
	if b.Compressed() {
		return records*recordCost + b.ExpandedSize()
	}
	return records * recordCost
}

func appendBlock(dst []byte, b stream.ReadBlock) []byte {
	dst = protowire.AppendBytes(dst, b.Block.Encoded())
	dst = binary.LittleEndian.AppendUint32(dst, uint32(b.First-b.Block.Header().First))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(count(b)))
	dst = append(dst, byte(min(len(b.Origins), 1)))
	for _, o := range origins(b) {
		dst = binary.LittleEndian.AppendUint64(protowire.AppendString(dst, o.Number), uint64(o.ArrivedMs))
	}
	return dst
}

// decoder turns untrusted blocks into a page.
type decoder struct {
	next   stream.Position // the least position of the next record
	credit int             // the memory that is left
	bytes  int             // of keys and data
	page   mirror.Page
}

// decode expects the given number of records. They alias encoded.
func (d *decoder) decode(encoded []byte, records uint32) (err error) {
	if d.credit -= len(encoded); records > mirror.MaxAppendRecords || int(records)*recordCost > d.credit {
		return errMalformed
	}
	d.page.Records = make([]mirror.Record, 0, records)
	for len(encoded) > 0 && err == nil {
		encoded, err = d.block(encoded)
	}
	if err == nil && (len(d.page.Records) != int(records) || d.bytes > mirror.MaxAppendBytes) {
		return errMalformed
	}
	return err
}

func (d *decoder) block(encoded []byte) (rest []byte, err error) {
	stored, n := protowire.ConsumeBytes(encoded)
	if n < 0 || len(encoded) < n+9 {
		return nil, errMalformed
	}
	skip, records := int(binary.LittleEndian.Uint32(encoded[n:])), int(binary.LittleEndian.Uint32(encoded[n+4:]))
	hasOrigins, rest := encoded[n+8] != 0, encoded[n+9:]
	block, err := stream.ParseCompressedBlock(stored)
	if err != nil {
		return nil, stream.Errorf(stream.CodeUnavailable, "the source sent a damaged block: %v", err)
	}
	h, start := block.Header(), len(d.page.Records)
	first := h.First + stream.Position(skip)
	d.credit -= decodedSize(block, records)
	if d.credit < 0 || records == 0 || skip+records > int(h.Count) || start+records > cap(d.page.Records) ||
		first < d.next || h.First > stream.MaxPosition-stream.Position(h.Count) {
		return nil, errMalformed
	}
	if block, err = block.Expand(frames.Expand); err != nil {
		return nil, stream.Errorf(stream.CodeUnavailable, "the source sent a damaged block: %v", err)
	}
	d.next = first + stream.Position(records)
	d.page.Encrypted = d.page.Encrypted || block.Encrypted()
	d.page.CompleteMs = h.ArrivedMs
	for position, record := range block.From(first) {
		if position == d.next {
			break
		}
		d.bytes += record.Size()
		d.page.Records = append(d.page.Records, mirror.Record{Record: record, ArrivedMs: h.ArrivedMs, Position: position})
	}
	if hasOrigins {
		return decodeOrigins(rest, d.page.Records[start:])
	}
	return rest, nil
}

func decodeOrigins(encoded []byte, records []mirror.Record) (rest []byte, _ error) {
	for i := range records {
		number, n := protowire.ConsumeString(encoded)
		if n < 0 || len(encoded) < n+8 || !mirror.ValidNumber(number) {
			return nil, errMalformed
		}
		records[i].Number, records[i].ArrivedMs = number, int64(binary.LittleEndian.Uint64(encoded[n:]))
		encoded = encoded[n+8:]
	}
	return encoded, nil
}
