package delivery

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/runnel-io/runnel/stream"
)

// intent is a batch that is to be delivered. It is stored beside the checkpoint before
// anything is sent; docs/format/delivery.md draws it.
type intent struct {
	version     int // of the configuration
	first, last stream.Position
	bytes       int   // of memory
	begunMs     int64 // when it was first tried, milliseconds since 1970
}

// intentFormat 1 has no begunMs.
const intentFormat = 2

func (i intent) encode() []byte {
	b := []byte{intentFormat}
	for _, v := range []uint64{uint64(i.version), uint64(i.first), uint64(i.last), uint64(i.bytes), uint64(i.begunMs)} {
		b = binary.AppendUvarint(b, v)
	}
	return b
}

// parseIntent reads the note of a checkpoint. Without one there is no intent.
func parseIntent(note []byte) (*intent, error) {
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
	return &intent{version: int(v[0]), first: stream.Position(v[1]), last: stream.Position(v[2]), bytes: int(v[3]), begunMs: int64(v[4])}, nil
}

// batchID is that of a range of records of a shard, for one delivery stream.
func batchID(id uint64, shard string, first, last stream.Position) [16]byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %s %d %d", id, shard, first, last))
	return [16]byte(sum[:16])
}
