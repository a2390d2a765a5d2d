package kv

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/runnel-io/runnel/internal/lib/varint"
)

var errMalformed = errors.New("malformed data")

// decoder reads the primitives of docs/format/kv.md.
type decoder struct{ varint.Reader }

func newDecoder(b []byte) *decoder { return &decoder{varint.NewReader(b)} }

// name reads a partition or stream name, which must fit a storage key.
func (d *decoder) name() string {
	name := d.Text()
	d.Require(len(name) <= math.MaxUint8)
	return name
}

func (d *decoder) finish() error {
	if d.Failed() || d.Len() > 0 {
		return errMalformed
	}
	return nil
}

func decodeList[T any](d *decoder, element func() T) []T {
	n := d.Count(1)
	if n == 0 {
		return nil
	}
	list := make([]T, 0, min(n, MaxTxnOperations))
	for ; n > 0 && !d.Failed(); n-- {
		list = append(list, element())
	}
	return list
}

// encoder appends what decoder reads.
type encoder struct{ b []byte }

func (e *encoder) uint(v uint64) { e.b = binary.AppendUvarint(e.b, v) }

func (e *encoder) bytes(b []byte) {
	e.uint(uint64(len(b)))
	e.b = append(e.b, b...)
}

func (e *encoder) string(s string) {
	e.uint(uint64(len(s)))
	e.b = append(e.b, s...)
}

func encodeList[T any](e *encoder, list []T, element func(T)) {
	e.uint(uint64(len(list)))
	for _, v := range list {
		element(v)
	}
}
