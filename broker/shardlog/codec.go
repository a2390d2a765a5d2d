package shardlog

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// reader adds the field types of this package to varint.Reader.
type reader struct{ varint.Reader }

func newReader(b []byte) *reader { return &reader{varint.NewReader(b)} }

func (r *reader) shard() stream.ShardID {
	return stream.ShardID{Stream: stream.StreamID(r.Uint64()), Index: r.Uint32()}
}

func (r *reader) position() stream.Position { return stream.Position(r.Uint64()) }

var errMalformed = errors.New("malformed")

// end tells whether everything was there and nothing was left over.
func (r *reader) end(what string) error {
	if r.Failed() || r.Len() != 0 {
		return fmt.Errorf("%s: %w", what, errMalformed)
	}
	return nil
}

func putUint[T ~uint64 | ~uint32 | ~int | ~int64](dst []byte, v T) []byte {
	return binary.AppendUvarint(dst, uint64(v))
}

func putShard(dst []byte, id stream.ShardID) []byte {
	return putUint(putUint(dst, uint64(id.Stream)), id.Index)
}
