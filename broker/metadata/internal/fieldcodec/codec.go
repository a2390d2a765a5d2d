// Package fieldcodec encodes and decodes the field types of the metadata's commands and rows. Each method
// is named for its type in docs/internals/formats/metadata.md.
package fieldcodec

import (
	"encoding/binary"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// Codec either encodes or decodes. Each stored type has one fields method that lists its
// fields in their stored order, so the two directions cannot disagree.
//
// An encoding codec never writes through the pointers it is given, because published
// values are shared between goroutines.
type Codec struct {
	Decoding bool
	In       varint.Reader
	Out      []byte
}

// Require makes decoding fail unless ok is true. It has no effect on encoding.
func (f *Codec) Require(ok bool) { f.In.Require(ok) }

func (f *Codec) put(v uint64) { f.Out = binary.AppendUvarint(f.Out, v) }

func (f *Codec) Byte(v *byte) {
	if f.Decoding {
		*v = f.In.Byte()
	} else {
		f.Out = append(f.Out, *v)
	}
}

func (f *Codec) Bool(v *bool) {
	switch {
	case f.Decoding:
		*v = f.In.Byte() != 0
	case *v:
		f.put(1)
	default:
		f.put(0)
	}
}

func (f *Codec) Uint32(v *uint32) {
	if f.Decoding {
		*v = f.In.Uint32()
	} else {
		f.put(uint64(*v))
	}
}

func (f *Codec) Uint64(v *uint64) {
	if f.Decoding {
		*v = f.In.Uint64()
	} else {
		f.put(*v)
	}
}

// Time is milliseconds or seconds. A negative time is stored as 0.
func (f *Codec) Time(v *int64) {
	if f.Decoding {
		*v = f.In.Int64()
	} else {
		f.put(uint64(max(*v, 0)))
	}
}

// OptionalIndex is a shard index, or -1 for none.
func (f *Codec) OptionalIndex(v *int64) {
	if f.Decoding {
		*v = int64(f.In.AtMost(1<<32)) - 1
	} else {
		f.put(uint64(*v + 1))
	}
}

// Array is a fixed number of bytes, stored without a length.
func (f *Codec) Array(v []byte) {
	if f.Decoding {
		f.In.Fill(v)
	} else {
		f.Out = append(f.Out, v...)
	}
}

func (f *Codec) String(v *string) {
	if f.Decoding {
		*v = f.In.Text()
	} else {
		f.put(uint64(len(*v)))
		f.Out = append(f.Out, *v...)
	}
}

// Blob is stored like a string. An empty blob decodes as nil.
func (f *Codec) Blob(v *[]byte) {
	if f.Decoding {
		*v = f.In.Bytes()
	} else {
		f.put(uint64(len(*v)))
		f.Array(*v)
	}
}

func (f *Codec) HashKey(k *stream.HashKey) {
	if f.Decoding {
		k.Hi, k.Lo = f.In.Fixed64(), f.In.Fixed64()
	} else {
		f.Out = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(f.Out, k.Hi), k.Lo)
	}
}

func (f *Codec) HashRange(r *stream.HashRange) {
	f.HashKey(&r.Start)
	f.HashKey(&r.End)
}

func (f *Codec) StreamID(v *stream.StreamID) { f.Uint64((*uint64)(v)) }
func (f *Codec) Position(v *stream.Position) { f.Uint64((*uint64)(v)) }
func (f *Codec) Strings(v *[]string)         { List(f, v, 1, f.String) }
func (f *Codec) Times(v *[]int64)            { List(f, v, 1, f.Time) }
func (f *Codec) Uint32s(v *[]uint32)         { List(f, v, 1, f.Uint32) }

// Added is a field that a later format version appended to a value. It is stored as its tag
// and its value, and only if it is not 0, so values that do not use it keep their bytes.
// Added fields come last, in the order of their tags.
func (f *Codec) Added(tag byte, v *uint32) {
	present := *v != 0
	if f.Decoding {
		ahead := f.In
		present = ahead.Len() > 0 && ahead.Byte() == tag
	}
	if present {
		f.Byte(&tag)
		f.Uint32(v)
	}
}

// List is a count followed by the elements, each of which takes at least minBytes. An empty
// list decodes as nil.
func List[T any](f *Codec, v *[]T, minBytes int, element func(*T)) {
	if !f.Decoding {
		f.put(uint64(len(*v)))
	} else if n := f.In.Count(minBytes); n > 0 {
		*v = make([]T, n)
	}
	for i := range *v {
		element(&(*v)[i])
	}
}

// AddedBool is like Added, with the value 1.
func (f *Codec) AddedBool(tag byte, v *bool) {
	var value uint32
	if *v {
		value = 1
	}
	if f.Added(tag, &value); f.Decoding {
		*v = value != 0
	}
}
