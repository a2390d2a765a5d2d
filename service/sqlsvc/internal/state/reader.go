package state

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// ErrCorrupt is the error of a Reader that met invalid data.
var ErrCorrupt = errors.New("the snapshot of the SQL state is corrupt")

// AppendInt appends a number in the form that Reader.Int and Reader.Count read.
func AppendInt[T ~int | ~int64](b []byte, n T) []byte { return binary.AppendVarint(b, int64(n)) }

// AppendBool appends 0 or 1.
func AppendBool(b []byte, set bool) []byte {
	if set {
		return AppendInt(b, 1)
	}
	return AppendInt(b, 0)
}

// AppendFloat appends a finite number.
func AppendFloat(b []byte, f float64) []byte { return AppendInt(b, value.OfFloat(f).Int()) }

// AppendBytes appends a length and data.
func AppendBytes(b, data []byte) []byte { return append(AppendInt(b, len(data)), data...) }

// AppendValues appends the values, without their count.
func AppendValues(b []byte, values []value.Value) []byte {
	for _, v := range values {
		b = value.Append(b, v)
	}
	return b
}

// AppendSection appends what fill appends, in the form of AppendBytes.
func AppendSection(b []byte, fill func([]byte) []byte) []byte {
	start := len(b)
	b = fill(b)
	return slices.Insert(b, start, AppendInt(nil, len(b)-start)...)
}

// Reader reads a snapshot. Its methods return only valid data: otherwise they unwind to Read.
type Reader struct{ rest []byte }

type corruption struct{}

// Read calls load with a Reader of b. It returns ErrCorrupt unless load accepts exactly all of b.
func Read(b []byte, load func(*Reader)) (err error) {
	defer func() {
		switch cause := recover(); cause.(type) {
		case nil:
		case corruption:
			err = ErrCorrupt
		default:
			panic(cause)
		}
	}()
	r := Reader{rest: b}
	load(&r)
	r.Require(len(r.rest) == 0)
	return nil
}

// Require rejects the snapshot unless valid is true.
func (r *Reader) Require(valid bool) {
	if !valid {
		panic(corruption{})
	}
}

// Int reads a number.
func (r *Reader) Int() int64 {
	n, size := binary.Varint(r.rest)
	r.Require(size > 0)
	r.rest = r.rest[size:]
	return n
}

// Between reads a number from low to high, inclusive.
func (r *Reader) Between(low, high int64) int64 {
	n := r.Int()
	r.Require(n >= low && n <= high)
	return n
}

// Tally reads a number of rows seen, which is far from overflowing.
func (r *Reader) Tally() int64 { return r.Between(0, 1<<62) }

// Count reads the number of following items, each of which takes at least one byte.
func (r *Reader) Count() int {
	n := r.Int()
	r.Require(n >= 0 && n <= int64(len(r.rest)))
	return int(n)
}

// Bool reads what AppendBool wrote.
func (r *Reader) Bool() bool { return r.Between(0, 1) == 1 }

// Float reads what AppendFloat wrote.
func (r *Reader) Float() float64 {
	f := math.Float64frombits(uint64(r.Int()))
	r.Require(Finite(f))
	return f
}

// Bytes reads what AppendBytes wrote. The result aliases the snapshot.
func (r *Reader) Bytes() (data []byte) {
	n := r.Count()
	data, r.rest = r.rest[:n], r.rest[n:]
	return data
}

// Value reads a value of type t.
func (r *Reader) Value(t value.Type) value.Value {
	v, rest, err := value.Decode(r.rest)
	r.Require(err == nil && hasType(v, t))
	r.rest = rest
	return v
}

// Row reads one value of each type into row.
func (r *Reader) Row(types []value.Type, row []value.Value) {
	for i, t := range types {
		row[i] = r.Value(t)
	}
}

// Key reads bytes that encode one value of each type.
func (r *Reader) Key(types []value.Type) []byte {
	key := r.Bytes()
	values := Reader{rest: key}
	for _, t := range types {
		values.Value(t)
	}
	r.Require(len(values.rest) == 0)
	return key
}

// Finite reports whether f is neither infinite nor NaN.
func Finite(f float64) bool { return math.Abs(f) <= math.MaxFloat64 }

func hasType(v value.Value, t value.Type) bool {
	switch {
	case v.IsNull():
		return true
	case t.Kind == value.Record:
		return slices.EqualFunc(v.Fields(), t.Fields, func(field value.Value, c value.Column) bool {
			return hasType(field, c.Type)
		})
	case t.Kind.IsText(), t.Kind.IsBinary():
		return v.Int() == int64(len(v.Text()))
	}
	return t.Kind != value.Null && v.Text() == "" && v.Fields() == nil && (!t.Kind.IsFloat() || Finite(v.Float()))
}
