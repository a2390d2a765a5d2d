package rowform

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/runnel-io/runnel/internal/lib/varint"
)

// maxPreallocated limits the elements that a list's count alone makes DecodeList allocate.
const maxPreallocated = 10_000

var errMalformed = errors.New("malformed data")

// Decoder reads the primitives of docs/internals/formats/kv.md.
type Decoder struct{ varint.Reader }

func NewDecoder(b []byte) *Decoder { return &Decoder{varint.NewReader(b)} }

// Name reads a partition or stream name, which must fit a storage key.
func (d *Decoder) Name() string {
	name := d.Text()
	d.Require(len(name) <= math.MaxUint8)
	return name
}

func (d *Decoder) Finish() error {
	if d.Failed() || d.Len() > 0 {
		return errMalformed
	}
	return nil
}

func DecodeList[T any](d *Decoder, element func() T) []T {
	n := d.Count(1)
	if n == 0 {
		return nil
	}
	list := make([]T, 0, min(n, maxPreallocated))
	for ; n > 0 && !d.Failed(); n-- {
		list = append(list, element())
	}
	return list
}

// Encoder appends what Decoder reads.
type Encoder struct{ B []byte }

func (e *Encoder) Uint(v uint64) { e.B = binary.AppendUvarint(e.B, v) }

func (e *Encoder) Bytes(b []byte) {
	e.Uint(uint64(len(b)))
	e.B = append(e.B, b...)
}

func (e *Encoder) String(s string) {
	e.Uint(uint64(len(s)))
	e.B = append(e.B, s...)
}

func EncodeList[T any](e *Encoder, list []T, element func(T)) {
	e.Uint(uint64(len(list)))
	for _, v := range list {
		element(v)
	}
}
