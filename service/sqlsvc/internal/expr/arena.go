package expr

import (
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// arena allocates the texts and records that an expression produces, many from one chunk. Memory is
// never reused, so values stay immutable and the garbage collector frees the chunks. Chunks start
// small, which keeps rarely used expressions cheap.
type arena struct {
	scratch []byte
	bytes   []byte
	values  []value.Value
}

const (
	chunkBytes  = 4096
	chunkValues = 128

	// maxTextBytes is more than any text within value.MaxLength occupies.
	maxTextBytes = value.MaxLength*utf8.UTFMax + 1
)

var errTextTooLong = value.RowTooLarge.Errorf("result is longer than %d characters", value.MaxLength)

// buffer returns an empty slice in which to build the argument of text.
func (a *arena) buffer() []byte { return a.scratch[:0] }

// text returns the contents of a buffer as a value.
func (a *arena) text(b []byte) (value.Value, error) {
	if len(b) > value.MaxLength && utf8.RuneCount(b) > value.MaxLength {
		return null, errTextTooLong
	}
	if len(b) > chunkBytes {
		a.scratch = nil
		return value.OfBytes(b), nil
	}
	a.scratch = b
	stored := carve(&a.bytes, len(b), chunkBytes)
	copy(stored, b)
	return value.OfBytes(stored), nil
}

// fields returns n NULLs.
func (a *arena) fields(n int) []value.Value { return carve(&a.values, n, chunkValues) }

func carve[T any](chunk *[]T, n, chunkSize int) []T {
	if cap(*chunk)-len(*chunk) < n {
		*chunk = make([]T, 0, max(n, min(4*cap(*chunk), chunkSize)))
	}
	start := len(*chunk)
	*chunk = (*chunk)[:start+n]
	return (*chunk)[start:]
}
