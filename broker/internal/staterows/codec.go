package staterows

import (
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// Version is the first byte of most rows.
const Version = 1

// ErrMalformed is the cause when a row or command is truncated, too long or out of range.
var ErrMalformed = errors.New("malformed")

// Reader adds the field types of a data group's rows and commands to varint.Reader.
type Reader struct{ varint.Reader }

// NewReader returns a Reader of b.
func NewReader(b []byte) *Reader { return &Reader{varint.NewReader(b)} }

// Shard reverses PutShard.
func (r *Reader) Shard() stream.ShardID {
	return stream.ShardID{Stream: stream.StreamID(r.Uint64()), Index: r.Uint32()}
}

// Position reads a position.
func (r *Reader) Position() stream.Position { return stream.Position(r.Uint64()) }

// Version reads a row's first byte, and returns an error unless it is Version.
func (r *Reader) Version(what string) error {
	if v := r.Byte(); r.Failed() || v != Version {
		return fmt.Errorf("%s: version %d is unknown", what, v)
	}
	return nil
}

// End returns an error unless every field was valid and no byte is left.
func (r *Reader) End(what string) error {
	if r.Failed() || r.Len() != 0 {
		return fmt.Errorf("%s: %w", what, ErrMalformed)
	}
	return nil
}

// PutShard appends the ID of a shard.
func PutShard(dst []byte, id stream.ShardID) []byte {
	return varint.Append(dst, uint64(id.Stream), uint64(id.Index))
}
