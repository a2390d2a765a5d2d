package metadata

import (
	"encoding/binary"
	"fmt"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// version is the first byte of every command and row.
const version = 1

// codec either encodes or decodes. Each stored type has one fields method that lists its
// fields in their stored order, so the two directions cannot disagree.
//
// An encoding codec never writes through the pointers it is given, because published
// values are shared between goroutines.
type codec struct {
	decoding bool
	in       varint.Reader
	out      []byte
}

// encode returns the version byte followed by the fields.
func encode(fields func(*codec)) []byte {
	f := codec{out: append(make([]byte, 0, 128), version)}
	fields(&f)
	return f.out
}

// decode is the inverse of encode. what names the value in errors.
func decode(b []byte, what string, fields func(*codec)) error {
	f := codec{decoding: true, in: varint.NewReader(b)}
	if v := f.in.Byte(); v != version {
		return fmt.Errorf("%s has version %d; this binary supports version %d", what, v, version)
	}
	fields(&f)
	switch {
	case f.in.Failed():
		return fmt.Errorf("decode %s: truncated or out of range", what)
	case f.in.Len() > 0:
		return fmt.Errorf("decode %s: %d trailing bytes", what, f.in.Len())
	}
	return nil
}

// require makes decoding fail unless ok is true. It has no effect on encoding.
func (f *codec) require(ok bool) { f.in.Require(ok) }

func (f *codec) put(v uint64) { f.out = binary.AppendUvarint(f.out, v) }

func (f *codec) byte(v *byte) {
	if f.decoding {
		*v = f.in.Byte()
	} else {
		f.out = append(f.out, *v)
	}
}

func (f *codec) bool(v *bool) {
	switch {
	case f.decoding:
		*v = f.in.Byte() != 0
	case *v:
		f.put(1)
	default:
		f.put(0)
	}
}

func (f *codec) uint32(v *uint32) {
	if f.decoding {
		*v = f.in.Uint32()
	} else {
		f.put(uint64(*v))
	}
}

func (f *codec) uint64(v *uint64) {
	if f.decoding {
		*v = f.in.Uint64()
	} else {
		f.put(*v)
	}
}

// time is milliseconds or seconds. A negative time is stored as 0.
func (f *codec) time(v *int64) {
	if f.decoding {
		*v = f.in.Int64()
	} else {
		f.put(uint64(max(*v, 0)))
	}
}

// optionalIndex is a shard index, or -1 for none.
func (f *codec) optionalIndex(v *int64) {
	if f.decoding {
		*v = int64(f.in.AtMost(1<<32)) - 1
	} else {
		f.put(uint64(*v + 1))
	}
}

// array is a fixed number of bytes, stored without a length.
func (f *codec) array(v []byte) {
	if f.decoding {
		f.in.Fill(v)
	} else {
		f.out = append(f.out, v...)
	}
}

func (f *codec) string(v *string) {
	if f.decoding {
		*v = f.in.Text()
	} else {
		f.put(uint64(len(*v)))
		f.out = append(f.out, *v...)
	}
}

// blob is stored like a string. An empty blob decodes as nil.
func (f *codec) blob(v *[]byte) {
	if f.decoding {
		*v = f.in.Bytes()
	} else {
		f.put(uint64(len(*v)))
		f.array(*v)
	}
}

func (f *codec) hashKey(k *stream.HashKey) {
	if f.decoding {
		k.Hi, k.Lo = f.in.Fixed64(), f.in.Fixed64()
	} else {
		f.out = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(f.out, k.Hi), k.Lo)
	}
}

func (f *codec) hashRange(r *stream.HashRange) {
	f.hashKey(&r.Start)
	f.hashKey(&r.End)
}

func (f *codec) streamID(v *stream.StreamID) { f.uint64((*uint64)(v)) }
func (f *codec) position(v *stream.Position) { f.uint64((*uint64)(v)) }
func (f *codec) strings(v *[]string)         { list(f, v, 1, f.string) }
func (f *codec) times(v *[]int64)            { list(f, v, 1, f.time) }
func (f *codec) uint32s(v *[]uint32)         { list(f, v, 1, f.uint32) }

// added is a field that a later format version appended to a value. It is stored as its tag
// and its value, and only if it is not 0, so values that do not use it keep their bytes.
// Added fields come last, in the order of their tags.
func (f *codec) added(tag byte, v *uint32) {
	present := *v != 0
	if f.decoding {
		ahead := f.in
		present = ahead.Len() > 0 && ahead.Byte() == tag
	}
	if present {
		f.byte(&tag)
		f.uint32(v)
	}
}

// list is a count followed by the elements, each of which takes at least minBytes. An empty
// list decodes as nil.
func list[T any](f *codec, v *[]T, minBytes int, element func(*T)) {
	if !f.decoding {
		f.put(uint64(len(*v)))
	} else if n := f.in.Count(minBytes); n > 0 {
		*v = make([]T, n)
	}
	for i := range *v {
		element(&(*v)[i])
	}
}
