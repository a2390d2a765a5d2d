package shardlog

import (
	"encoding/binary"

	"github.com/runnel-io/runnel/broker/internal/staterows"
)

// reader adds the field types of this package to staterows.Reader.
type reader struct{ *staterows.Reader }

func newReader(b []byte) *reader { return &reader{staterows.NewReader(b)} }

var (
	errMalformed = staterows.ErrMalformed
	putShard     = staterows.PutShard
)

func putUint[T ~uint64 | ~uint32 | ~int | ~int64](dst []byte, v T) []byte {
	return binary.AppendUvarint(dst, uint64(v))
}
