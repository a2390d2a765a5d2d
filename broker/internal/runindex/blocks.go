package runindex

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/runnel-io/runnel/broker/internal/staterows"
	"github.com/runnel-io/runnel/stream"
)

// blockFields is how many numbers describe a block in the list of a run in an indexed class.
const blockFields = 5

// Blocks decodes the list of a run in an indexed class in parts. A read usually wants a few of its
// hundreds of blocks.
type Blocks struct {
	rest    []byte
	left    int
	begun   bool
	next    stream.Position // after the last decoded block
	records uint64          // of all decoded blocks
	failed  bool
	own     []byte
}

// Reset begins a list that DecodeRunHead has returned, for the run that begins at first.
func (l *Blocks) Reset(first stream.Position, list []byte) {
	count, n := binary.Uvarint(list)
	*l = Blocks{next: first, own: l.own}
	if l.failed = n <= 0 || count == 0 || count > uint64(len(list)/blockFields) || first >= stream.MaxPosition; !l.failed {
		l.rest, l.left = list[n:], int(count)
	}
}

// More reports whether blocks are left.
func (l *Blocks) More() bool { return l.left > 0 }

// Keep copies the rest of the list, so that the memory of its row may change.
func (l *Blocks) Keep() {
	l.own = append(l.own[:0], l.rest...)
	l.rest = l.own
}

// Next passes over the blocks that end before from, and appends at most so many of the following ones to
// part, which must be empty. Their Records count from the first of them, as if that began the run. before is
// the number of the run's records that precede it.
func (l *Blocks) Next(part []InPack, from stream.Position, most int) (_ []InPack, before uint64, err error) {
	rest, next, records := l.rest, l.next, l.records
	for before = records; l.left > 0 && len(part) < most && !l.failed; l.left-- {
		var v [blockFields]uint64
		for i := range v {
			n := 1
			if len(rest) > 0 && rest[0] < 0x80 {
				v[i] = uint64(rest[0])
			} else if v[i], n = binary.Uvarint(rest); n <= 0 {
				l.failed = true
				break
			}
			rest = rest[n:]
		}
		gap, within, count, offset, size := stream.Position(v[0]), stream.Position(v[1]), stream.Position(v[2]), v[3], v[4]
		placed := gap < stream.MaxPosition-next && (l.begun && within <= gap || !l.begun && gap == 0 && within < next)
		at := next + gap - within
		next, records, l.begun = next+gap+count, records+uint64(count), true
		if !placed || count == 0 || next > stream.MaxPosition || size <= stream.BlockOverhead ||
			max(v[1], v[2], v[1]+v[2], offset, size, records) > math.MaxUint32 {
			l.failed = true
		}
		if next <= from {
			before = records
			continue
		}
		part = append(part, InPack{At: at, End: uint32(within + count), Records: uint32(records - before), Offset: uint32(offset), Size: uint32(size)})
	}
	if l.rest, l.next, l.records = rest, next, records; l.failed || l.left == 0 && len(rest) > 0 {
		l.failed, l.left = true, 0
		return nil, 0, fmt.Errorf("shard-segment row: %w", staterows.ErrMalformed)
	}
	return part, before, nil
}
