package varint

import (
	"bytes"
	"encoding/binary"
	"math"
	"testing"
)

type record struct {
	b     byte
	u64   uint64
	u32   uint32
	i64   int64
	fixed uint64
	text  string
	data  string
}

func (v record) encode() []byte {
	b := []byte{v.b}
	for _, n := range []uint64{v.u64, uint64(v.u32), uint64(v.i64)} {
		b = binary.AppendUvarint(b, n)
	}
	b = binary.BigEndian.AppendUint64(b, v.fixed)
	for _, s := range []string{v.text, v.data} {
		b = append(binary.AppendUvarint(b, uint64(len(s))), s...)
	}
	return b
}

func read(r *Reader) record {
	return record{r.Byte(), r.Uint64(), r.Uint32(), r.Int64(), r.Fixed64(), r.Text(), string(r.Bytes())}
}

var largest = record{255, math.MaxUint64, math.MaxUint32, math.MaxInt64, 0x0102030405060708, "text", "data"}

func TestReadsFieldsAndDetectsTruncation(t *testing.T) {
	t.Parallel()
	b := largest.encode()
	r := NewReader(append(bytes.Clone(b), 7))
	if got := read(&r); got != largest || r.Failed() || r.Len() != 1 {
		t.Errorf("read %+v, failed %v, %d bytes left", got, r.Failed(), r.Len())
	}
	for n := range b {
		r := NewReader(b[:n])
		if read(&r); !r.Failed() {
			t.Errorf("the first %d of %d bytes were accepted", n, len(b))
		}
	}
}

func TestFailureIsSticky(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		input []byte
		read  func(*Reader)
	}{
		"Uint64 overflow": {bytes.Repeat([]byte{0xff}, 11), func(r *Reader) { r.Uint64() }},
		"Uint32 overflow": {binary.AppendUvarint(nil, math.MaxUint32+1), func(r *Reader) { r.Uint32() }},
		"Int64 overflow":  {binary.AppendUvarint(nil, math.MaxInt64+1), func(r *Reader) { r.Int64() }},
		"list too long":   {[]byte{2, 1}, func(r *Reader) { r.Count(2) }},
		"Require":         {nil, func(r *Reader) { r.Require(false); r.Require(true) }},
	} {
		r := NewReader(append(c.input, 1, 1))
		if c.read(&r); !r.Failed() || read(&r) != (record{}) {
			t.Errorf("%s: the reader continues", name)
		}
	}
}

func TestBytesAreCopied(t *testing.T) {
	t.Parallel()
	b := []byte{1, 'a', 0}
	r := NewReader(b)
	first, empty := r.Bytes(), r.Bytes()
	b[1] = 'b'
	if string(first) != "a" || empty != nil {
		t.Errorf("read %q and %#v", first, empty)
	}
}

func FuzzReader(f *testing.F) {
	f.Add(largest.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		r := NewReader(b)
		v := read(&r)
		if r.Failed() {
			return
		}
		again := NewReader(v.encode())
		if got := read(&again); got != v || again.Failed() || again.Len() != 0 {
			t.Errorf("%+v becomes %+v", v, got)
		}
	})
}
