// Package intent encodes the batch that a shard's worker is about to deliver, so that a successor repeats exactly that batch.
package intent

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/runnel-io/runnel/stream"
)

// Batch is a batch that is to be delivered. It is stored beside the checkpoint before
// anything is sent; docs/internals/formats/delivery.md draws it.
type Batch struct {
	Version     int // of the configuration
	First, Last stream.Position
	Bytes       int   // of memory
	BegunMs     int64 // when it was first tried, milliseconds since 1970
}

// intentFormat 1 has no BegunMs.
const intentFormat = 2

// Encode returns the note for a checkpoint.
func (i Batch) Encode() []byte {
	b := []byte{intentFormat}
	for _, v := range []uint64{uint64(i.Version), uint64(i.First), uint64(i.Last), uint64(i.Bytes), uint64(i.BegunMs)} {
		b = binary.AppendUvarint(b, v)
	}
	return b
}

// Parse reads the note of a checkpoint. Without one there is no intent.
func Parse(note []byte) (*Batch, error) {
	if len(note) == 0 {
		return nil, nil
	}
	if note[0] == 0 || note[0] > intentFormat {
		return nil, fmt.Errorf("the shard's checkpoint note has unknown format %d; upgrade this node", note[0])
	}
	var v [5]uint64
	rest := note[1:]
	for i := range v[:3+note[0]] {
		n := 0
		if v[i], n = binary.Uvarint(rest); n <= 0 || v[i] > 1<<62 {
			return nil, fmt.Errorf("the shard's checkpoint note is corrupted: %x", note)
		}
		rest = rest[n:]
	}
	if len(rest) > 0 || v[1] > v[2] {
		return nil, fmt.Errorf("the shard's checkpoint note is corrupted: %x", note)
	}
	return &Batch{Version: int(v[0]), First: stream.Position(v[1]), Last: stream.Position(v[2]), Bytes: int(v[3]), BegunMs: int64(v[4])}, nil
}

// BatchID identifies a range of a shard's records within the delivery stream that has the given ID.
func BatchID(id uint64, shard string, first, last stream.Position) [16]byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %s %d %d", id, shard, first, last))
	return [16]byte(sum[:16])
}
