// Package expand validates and expands the compressed records of a put.
//
// It works in two steps, so that the server can reserve memory in between: Parse checks every claimed size
// and allocates nothing by them, and Expand produces exactly that many bytes or fails.
package expand

import (
	"context"
	"errors"
	"fmt"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/runnel-io/runnel/internal/core/precompressed"
	"github.com/runnel-io/runnel/internal/lib/bufpool"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const (
	// maxBytes is the most that the compressed records of one put may expand to.
	maxBytes = 1 << 20
	// minStoredBytes is the plain size from which a client's frame is stored as it is. The node
	// compresses smaller ones better together with other callers' records.
	minStoredBytes = 8 << 10

	sizesField, framesField = 1, 2 // of CompressedRecords
)

var pool bufpool.Pool

// Batch is the compressed part of one put. The zero value is empty, and Free makes it reusable.
type Batch struct {
	groups []group
	sizes  []int // of each record's key and data
	bytes  int
	err    error

	plain *[]byte
	hints []precompressed.Records
}

// group is one CompressedRecords message.
type group struct {
	records, bytes int
	frames         []byte
}

// Parse reads the put's CompressedRecords messages, and returns the memory that Expand will take. If
// they are invalid, it returns 0, and Expand reports why.
func (b *Batch) Parse(put *wire.PutBatch) int {
	for _, message := range put.Compressed {
		if b.err = b.parseGroup(message); b.err != nil {
			return 0
		}
	}
	return b.bytes
}

var errMalformed = errors.New("the message is malformed")

func (b *Batch) parseGroup(message []byte) error {
	hadSizes, hadBytes := len(b.sizes), b.bytes
	var g group
	for len(message) > 0 {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			return errMalformed
		}
		_, _, tagSize := protowire.ConsumeTag(message)
		value := message[tagSize:size]
		if message = message[size:]; kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		switch {
		case number == framesField && kind == protowire.BytesType:
			g.frames = value
		case number == sizesField && (kind == protowire.BytesType || kind == protowire.VarintType):
			if err := b.parseSizes(value); err != nil {
				return err
			}
		}
	}
	sizes := len(b.sizes) - hadSizes
	if sizes == 0 || sizes%2 != 0 {
		return fmt.Errorf("there are %d sizes; each record needs two, and there must be a record", sizes)
	}
	g.records, g.bytes = sizes/2, b.bytes-hadBytes
	claimed, err := frames.Size(g.frames)
	if err == nil && claimed != g.bytes {
		err = fmt.Errorf("the sizes add up to %d bytes, but the frames claim %d", g.bytes, claimed)
	}
	if err == nil && frames.Contains(g.frames, frames.Vector) {
		err = fmt.Errorf("puts cannot use the codec %s", frames.Vector)
	}
	b.groups = append(b.groups, g)
	return err
}

func (b *Batch) parseSizes(varints []byte) error {
	for len(varints) > 0 {
		size, n := protowire.ConsumeVarint(varints)
		switch {
		case n < 0:
			return errMalformed
		case len(b.sizes) == 2*stream.MaxPutRecords:
			return fmt.Errorf("there are more than %d records", stream.MaxPutRecords)
		case size > uint64(maxBytes-b.bytes):
			return fmt.Errorf("they expand to more than %d bytes; send larger batches uncompressed", maxBytes)
		}
		b.sizes, b.bytes, varints = append(b.sizes, int(size)), b.bytes+int(size), varints[n:]
	}
	return nil
}

// Expand appends the records to the put's entries. Their data is valid until Free. The returned context
// offers the verified frames to the write batcher. Errors have CodeValidation.
func (b *Batch) Expand(ctx context.Context, put *wire.PutBatch) (context.Context, error) {
	if b.err == nil && len(b.groups) > 0 {
		b.err = b.expand(put)
	}
	if b.err != nil {
		return ctx, stream.Errorf(stream.CodeValidation, "invalid compressed records: %v", b.err)
	}
	if len(b.hints) == 0 {
		return ctx, nil
	}
	return precompressed.With(ctx, b.hints), nil
}

func (b *Batch) expand(put *wire.PutBatch) error {
	b.plain = pool.Get(b.bytes)
	rest, sizes := *b.plain, b.sizes
	for _, g := range b.groups {
		plain := rest[:g.bytes]
		if err := frames.Expand(plain, g.frames); err != nil {
			return err
		}
		// Thousands of tiny frames would make every later read of the block slow.
		if g.bytes >= minStoredBytes && frames.Single(g.frames) {
			b.hints = append(b.hints, precompressed.Records{First: len(put.Entries), Count: g.records, Plain: plain, Frames: g.frames})
		}
		for range g.records {
			key, end := rest[:sizes[0]], sizes[0]+sizes[1]
			if !utf8.Valid(key) {
				return fmt.Errorf("the partition key of record %d is not valid UTF-8", len(put.Entries)+1)
			}
			put.Entries = append(put.Entries, wire.PutEntry{PartitionKey: string(key), Data: rest[len(key):end:end]})
			rest, sizes = rest[end:], sizes[2:]
		}
	}
	return nil
}

// Free releases the records' memory, which must not be in use any more.
func (b *Batch) Free() {
	if b.plain != nil {
		pool.Put(b.plain)
	}
	clear(b.groups)
	clear(b.hints)
	*b = Batch{groups: b.groups[:0], sizes: b.sizes[:0], hints: b.hints[:0]}
}
