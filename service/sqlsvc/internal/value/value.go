package value

import (
	"math"
	"slices"
	"strings"
	"unsafe"
)

// Value is an immutable SQL value. It does not carry its type, because every expression's type is
// known when it is compiled. The zero Value is NULL.
//
// A Value has two words, so that rows are compact and results are passed in registers.
type Value struct {
	_    [0]func()      // forbids ==, which would compare the addresses of texts
	data unsafe.Pointer // nil for NULL, &number, or the first byte or field
	bits uint64         // the number, or the length; a record's length has recordBit set
}

const recordBit = 1 << 63

// The addresses of these variables mark numbers, and texts and records of length 0.
var number, empty Value

// OfInt returns an integer, a scaled decimal, a datetime or an interval.
func OfInt(n int64) Value { return Value{data: unsafe.Pointer(&number), bits: uint64(n)} }

// OfFloat returns a REAL or DOUBLE. SQL has no negative zero, so equal numbers have equal bits.
func OfFloat(f float64) Value {
	if f == 0 {
		return OfInt(0)
	}
	return OfInt(int64(math.Float64bits(f)))
}

// OfBool returns a BOOLEAN.
func OfBool(b bool) Value {
	if b {
		return OfInt(1)
	}
	return OfInt(0)
}

// OfText returns a text or binary value.
func OfText(s string) Value {
	if s == "" {
		return Value{data: unsafe.Pointer(&empty)}
	}
	return Value{data: unsafe.Pointer(unsafe.StringData(s)), bits: uint64(len(s))}
}

// OfBytes is OfText without a copy. The caller must never modify b afterwards.
func OfBytes(b []byte) Value { return OfText(unsafe.String(unsafe.SliceData(b), len(b))) }

// OfFields returns a record. The caller must never modify fields afterwards.
func OfFields(fields []Value) Value {
	if len(fields) == 0 {
		return Value{data: unsafe.Pointer(&empty), bits: recordBit}
	}
	return Value{data: unsafe.Pointer(&fields[0]), bits: recordBit | uint64(len(fields))}
}

// IsNull reports whether v is NULL.
func (v Value) IsNull() bool { return v.data == nil }

func (v Value) isNumber() bool { return v.data == unsafe.Pointer(&number) }
func (v Value) isRecord() bool { return !v.isNumber() && v.bits&recordBit != 0 }

// Int returns the argument of OfInt, or 0 for NULL.
func (v Value) Int() int64 { return int64(v.bits) }

// Float returns the argument of OfFloat, or 0 for NULL.
func (v Value) Float() float64 { return math.Float64frombits(v.bits) }

// Bool reports whether a BOOLEAN is true. NULL is not.
func (v Value) Bool() bool { return v.bits != 0 }

// Text returns the argument of OfText, or "" for any other value.
func (v Value) Text() string {
	if v.isNumber() || v.bits&recordBit != 0 {
		return ""
	}
	return unsafe.String((*byte)(v.data), v.bits)
}

// Fields returns the argument of OfFields, or nil for any other value.
func (v Value) Fields() []Value {
	if !v.isRecord() {
		return nil
	}
	return unsafe.Slice((*Value)(v.data), v.bits&^recordBit)
}

// Equal reports whether two values of one type are not distinct. NULL equals NULL.
func (v Value) Equal(w Value) bool {
	return v.bits == w.bits && v.IsNull() == w.IsNull() && v.Text() == w.Text() &&
		slices.EqualFunc(v.Fields(), w.Fields(), Value.Equal)
}

// Clone returns a copy that shares no memory with v. A text may be part of a large source record,
// so whatever keeps a value as state must keep a clone.
func (v Value) Clone() Value {
	switch {
	case v.IsNull(), v.isNumber():
		return v
	case v.isRecord():
		return OfFields(CloneAll(v.Fields()))
	}
	return OfText(strings.Clone(v.Text()))
}

// CloneAll returns a new slice with clones of the values.
func CloneAll(values []Value) []Value {
	clones := make([]Value, len(values))
	for i, v := range values {
		clones[i] = v.Clone()
	}
	return clones
}

// Size returns the bytes of memory that a clone of v occupies.
func (v Value) Size() int {
	const header = 16
	if v.isRecord() {
		return header + SizeOf(v.Fields())
	}
	return header + len(v.Text())
}

// SizeOf returns the sum of the values' sizes.
func SizeOf(values []Value) (n int) {
	for _, v := range values {
		n += v.Size()
	}
	return n
}
