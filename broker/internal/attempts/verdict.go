package attempts

import (
	"slices"

	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// InStream returns the ID under which a call is marked in one incarnation of a stream.
func InStream(id invocation.ID, s stream.StreamID) invocation.ID {
	id.Hi ^= uint64(s)
	return id
}

// Alone returns the ID under which a request is marked if it is not a retry of the marked call. No other request
// finds those marks, but a node that sends the same request's records again does.
func Alone(id invocation.ID, nonce uint64) invocation.ID {
	id.Lo ^= nonce
	return id
}

// maxNumbers bounds the attempts of a call that a group remembers, and so the work of each. Attempts that fail before
// they reach the group do not count.
const maxNumbers = 64

// MayRetry reports whether one group's marks of a call allow a request to be taken for a retry. They do not if
// another request has had its attempt number, or may have had it in a mark that is forgotten.
func MayRetry(marks []Mark, c *invocation.Call) bool {
	known := numbers(marks)
	for i := range marks {
		m := &marks[i]
		repeated := m.Attempt == c.Attempt && m.Nonce != c.Nonce && !planted.On(planted.RetryAnyNumber)
		if repeated || int(m.Others) >= len(known) {
			return false
		}
	}
	return len(known) < maxNumbers || slices.Contains(known, c.Attempt)
}

// Others counts the attempt numbers in marks besides one.
func Others(marks []Mark, attempt uint16) uint16 {
	return uint16(len(slices.DeleteFunc(numbers(marks), func(n uint16) bool { return n == attempt })))
}

// numbers returns the distinct attempt numbers in marks.
func numbers(marks []Mark) []uint16 {
	all := lists.Map(marks, func(m Mark) uint16 { return m.Attempt })
	slices.Sort(all)
	return slices.Compact(all)
}

// Stored is where a record is.
type Stored struct {
	Shard     uint32
	Position  stream.Position
	ArrivedMs int64
	Nonce     uint64 // of the request that stored it
}

// Locate returns the records in marks by their indexes in the request.
func Locate(marks []Mark) map[uint16]Stored {
	stored := map[uint16]Stored{}
	for _, m := range marks {
		for _, p := range m.Pieces {
			for n, index := range p.Indexes {
				if _, known := stored[index]; !known {
					stored[index] = Stored{Shard: p.Shard, Position: p.First + stream.Position(n), ArrivedMs: m.ArrivedMs, Nonce: m.Nonce}
				}
			}
		}
	}
	return stored
}
