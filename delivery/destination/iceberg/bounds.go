package iceberg

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/big"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// valueRange summarizes the values of a column in a data file, or of a partition field in a
// manifest. Readers skip files by it, so a range that is too narrow silently loses rows.
type valueRange struct {
	nulls, nans int64
	min, max    any // nil until there is a value other than null and NaN
}

func (r *valueRange) add(v any) {
	switch f, isFloat := v.(float64); {
	case v == nil:
		r.nulls++
	case isFloat && math.IsNaN(f):
		r.nans++
	case r.min == nil:
		r.min, r.max = v, v
	case compare(v, r.min) < 0:
		r.min = v
	case compare(v, r.max) > 0:
		r.max = v
	}
}

// compare orders two values of one primitive type as Iceberg does. Strings are in the order of
// their UTF-8 bytes, and -0 is less than +0.
func compare(a, b any) int {
	switch a := a.(type) {
	case bool:
		return cmp.Compare(bit(a), bit(b.(bool)))
	case int64:
		return cmp.Compare(a, b.(int64))
	case float64:
		b := b.(float64)
		return cmp.Or(cmp.Compare(a, b), cmp.Compare(bit(math.Signbit(b)), bit(math.Signbit(a))))
	case *big.Int:
		return a.Cmp(b.(*big.Int))
	}
	return strings.Compare(a.(string), b.(string))
}

func bit(b bool) byte {
	if b {
		return 1
	}
	return 0
}

// bounds returns the serialized lower and upper bound of a range of values of type t, each a string
// or nil if there is none. Strings are truncated to width characters and binary values to width
// bytes.
func (r *valueRange) bounds(t *hive.Type, width int) (lower, upper any) {
	if r.min == nil {
		return nil, nil
	}
	if t.Kind != hive.String && t.Kind != hive.Binary {
		return serialize(t, r.min), serialize(t, r.max)
	}
	lower, whole := prefix(t, r.min.(string), width), r.max.(string)
	if short := prefix(t, whole, width); len(short) < len(whole) {
		return lower, successor(t, short)
	}
	return lower, whole
}

// prefix returns the first width characters of a string, or bytes of a binary value.
func prefix(t *hive.Type, s string, width int) string {
	if t.Kind == hive.Binary || len(s) <= width {
		return s[:min(len(s), width)]
	}
	for i := range s {
		if width == 0 {
			return s[:i]
		}
		width--
	}
	return s
}

// successor returns a value that is no longer than s and is greater than all values that begin
// with s. It returns nil if s consists only of the greatest character or byte.
func successor(t *hive.Type, s string) any {
	const beforeSurrogates, afterSurrogates = 0xd7ff, 0xe000
	for s != "" {
		if t.Kind == hive.Binary {
			last := s[len(s)-1]
			if s = s[:len(s)-1]; last < math.MaxUint8 {
				return s + string([]byte{last + 1})
			}
			continue
		}
		last, size := utf8.DecodeLastRuneInString(s)
		s = s[:len(s)-size]
		if last == beforeSurrogates {
			return s + string(rune(afterSurrogates))
		}
		if last < utf8.MaxRune {
			return s + string(last+1)
		}
	}
	return nil
}

// serialize returns a value of a fixed-width type or a decimal in the "binary single-value
// serialization" of the Iceberg specification.
func serialize(t *hive.Type, v any) string {
	var b []byte
	switch t.Kind {
	case hive.Boolean:
		b = []byte{bit(v.(bool))}
	case hive.Int, hive.Date:
		b = binary.LittleEndian.AppendUint32(b, uint32(v.(int64)))
	case hive.Float:
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(v.(float64))))
	case hive.Double:
		b = binary.LittleEndian.AppendUint64(b, math.Float64bits(v.(float64)))
	case hive.Decimal:
		b = twosComplement(v.(*big.Int), minimalBytes(v.(*big.Int)))
	default:
		b = binary.LittleEndian.AppendUint64(b, uint64(v.(int64)))
	}
	return string(b)
}

// minimalBytes returns the length of the shortest two's complement form of v.
func minimalBytes(v *big.Int) int {
	if v.Sign() < 0 {
		v = new(big.Int).Not(v)
	}
	return v.BitLen()/8 + 1
}

// twosComplement returns v in big-endian order. The size must be at least minimalBytes(v).
func twosComplement(v *big.Int, size int) []byte {
	if v.Sign() < 0 {
		v = new(big.Int).Add(v, new(big.Int).Lsh(big.NewInt(1), uint(8*size)))
	}
	return v.FillBytes(make([]byte, size))
}
