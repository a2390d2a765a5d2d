package hive

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"unicode/utf8"
	"unsafe"
)

var (
	errNull  = errors.New("it must have a value")
	errRange = errors.New("the number is out of range")
)

// value converts v, and returns nil for NULL. The caller has already spent n.leaves for it.
func (t *Table) value(n *node, v raw) (any, error) {
	if v.isNull() {
		return nil, nil
	}
	switch n.Kind {
	case Boolean:
		return boolean(v)
	case TinyInt:
		return t.whole(v, 8)
	case SmallInt:
		return t.whole(v, 16)
	case Int:
		return t.whole(v, 32)
	case BigInt:
		return t.whole(v, 64)
	case Float, Double:
		f, err := strconv.ParseFloat(v.text(), 64)
		if err != nil {
			return nil, unlike(v, "a number")
		}
		if n.Kind == Float && math.Abs(f) > math.MaxFloat32 && !math.IsInf(f, 0) {
			return nil, errRange
		}
		return box(&t.floats, f), nil
	case Decimal:
		return decimal(n.Type, v)
	case Date:
		return t.date(v)
	case Timestamp:
		at, err := t.timestamp(v)
		if micros, _ := at.(int64); t.reading.ORC && micros < 0 && micros >= -999_000 {
			return nil, fmt.Errorf("%.100s is in the last second before 1970, which ORC's readers return one second later; use Parquet", v)
		}
		return at, err
	case Array, Map, Struct:
		return t.container(n, v)
	}
	if err := t.spend(len(v) / bytesPerValue); err != nil {
		return nil, err
	}
	if n.Kind == Binary && t.reading.Base64 {
		return unpacked(v)
	}
	return t.text(n.Type, v)
}

func unlike(v raw, want string) error {
	return fmt.Errorf("%.100s is not %s", v, want)
}

func boolean(v raw) (any, error) {
	switch text := v.text(); {
	case strings.EqualFold(text, "true"):
		return true, nil
	case strings.EqualFold(text, "false"):
		return false, nil
	}
	return nil, unlike(v, "true or false")
}

func (t *Table) whole(v raw, bits int) (any, error) {
	n, err := strconv.ParseInt(v.text(), 10, bits)
	if err == nil {
		return box(&t.integers, n), nil
	}
	r, ok := rational(v.text()) // 1e3 and 2.0 are whole, too
	if !ok || !r.IsInt() {
		return nil, unlike(v, "a whole number")
	}
	if n, err = strconv.ParseInt(r.Num().String(), 10, bits); err != nil {
		return nil, errRange
	}
	return n, nil
}

// rational parses a decimal number exactly. It limits the digits and the exponent first, because
// a few bytes such as 1e999999 would take seconds and megabytes.
func rational(text string) (*big.Rat, bool) {
	const longest = 100
	if len(text) > longest || strings.Trim(text, "0123456789+-.eE") != "" {
		return nil, false
	}
	if at := strings.IndexAny(text, "eE"); at >= 0 {
		if n, err := strconv.Atoi(text[at+1:]); err != nil || n > longest || n < -longest {
			return nil, false
		}
	}
	return new(big.Rat).SetString(text)
}

func decimal(of *Type, v raw) (any, error) {
	r, ok := rational(v.text())
	if !ok {
		return nil, unlike(v, "a decimal number of up to 100 digits")
	}
	scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(of.Scale)), nil)
	r.Mul(r, new(big.Rat).SetInt(scale))
	n, ok := new(big.Int).SetString(r.FloatString(0), 10) // rounds
	if limit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(of.Precision)), nil); !ok || n.CmpAbs(limit) >= 0 {
		return nil, errRange
	}
	if !r.IsInt() && !isFloatNoise(v.text(), r, n) {
		return nil, fmt.Errorf("%.100s has more than the %d decimal places of its type; round it, or give the type a larger scale", v, of.Scale)
	}
	return n, nil
}

// isFloatNoise reports whether a number differs from its rounded value only as the result of arithmetic
// on doubles does, such as 0.30000000000000004. exact and rounded are in units of the last decimal place.
func isFloatNoise(text string, exact *big.Rat, rounded *big.Int) bool {
	mantissa, _, _ := strings.Cut(strings.ToLower(text), "e")
	digits := len(strings.Trim(strings.Replace(mantissa, ".", "", 1), "+-0"))
	difference, _ := new(big.Rat).Sub(exact, new(big.Rat).SetInt(rounded)).Float64()
	difference = math.Abs(difference)
	// Sums and differences lose more than the last digits: 20 - 19.99 is 0.010000000000001563.
	if digits >= 13 && difference < 1e-6 {
		return true
	}
	// The noise of a large amount comes closer to the last place. A double has 15 reliable digits of 17.
	size, _ := exact.Float64()
	return digits <= 17 && difference < 0.1 && difference <= math.Abs(size)*1e-15
}

func unpacked(v raw) (any, error) {
	b, err := base64.StdEncoding.DecodeString(v.text())
	if err != nil || !v.isString() {
		return nil, unlike(v, "a string in base64")
	}
	return string(b), nil
}

func (t *Table) text(of *Type, v raw) (any, error) {
	var text string
	switch {
	case !v.isObject() && !v.isArray():
		text = t.stringOf(v.bytes())
	case t.reading.LooseStringify:
		text = v.compact()
	default:
		return nil, unlike(v, "a string")
	}
	if of.Length > 0 && len(text) > of.Length && utf8.RuneCountInString(text) > of.Length {
		// As in SQL, only spaces may be cut off.
		text = strings.TrimRight(text, " ")
		length := utf8.RuneCountInString(text)
		if length > of.Length {
			return nil, fmt.Errorf("the text has %d characters, but its type allows %d; use a longer type or string", length, of.Length)
		}
		text += strings.Repeat(" ", of.Length-length)
	}
	return box(&t.strings, text), nil
}

// stringOf copies b, unless t.aliases is set. Short strings share an allocation, which is small because any
// of them keeps it alive.
func (t *Table) stringOf(b []byte) string {
	const sharedBytes = 1 << 10
	if t.aliases {
		return unsafe.String(unsafe.SliceData(b), len(b))
	}
	if len(b) > sharedBytes/4 {
		return string(b)
	}
	if t.texts.Cap()-t.texts.Len() < len(b) {
		t.texts.Reset()
		t.texts.Grow(sharedBytes)
	}
	t.texts.Write(b)
	return t.texts.String()[t.texts.Len()-len(b):]
}

func (t *Table) container(n *node, v raw) (any, error) {
	openX := t.reading.OpenX
	if openX && v.isString() {
		// OpenX takes white space for an empty struct or map, but for an element of a list.
		if s := v.bytes(); len(s) == 0 || n.Kind != Array && len(bytes.TrimSpace(s)) == 0 {
			return nil, nil
		}
	}
	if err := t.spend(1); err != nil {
		return nil, err
	}
	switch {
	case n.Kind == Array && v.isArray():
		return t.list(n, v)
	case n.Kind == Array && openX:
		e, err := t.element(n, v, 0)
		return []any{e}, err
	case n.Kind == Array:
		return nil, unlike(v, "a list")
	case n.Kind == Map && v.isObject():
		return t.mapping(n, v)
	case n.Kind == Struct && (v.isObject() || openX && v.isArray()):
		return t.fields(n, v)
	}
	return nil, unlike(v, "an object")
}

func (t *Table) fields(n *node, v raw) (row []any, err error) {
	if err := n.matcher.match(v); err != nil {
		return nil, err
	}
	return t.picked(n)
}

// picked converts the members that the matcher of a struct has picked.
func (t *Table) picked(n *node) (row []any, err error) {
	m := n.matcher
	row = t.structs.take(len(n.fields))
	for i := range row {
		if p := &m.picks[i]; p.fit != noFit {
			if err = m.check(p); err == nil {
				row[i], err = t.field(n.fields[i], p)
			}
		}
		if err == nil && row[i] == nil && n.Fields[i].Required {
			err = errNull
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", n.Fields[i].Name, err)
		}
	}
	return row, nil
}

// field converts the member that a field has picked.
func (t *Table) field(n *node, p *pick) (any, error) {
	if !p.matched {
		return t.value(n, p.value)
	}
	if err := t.spend(1); err != nil { // as for any container
		return nil, err
	}
	return t.picked(n)
}

// element converts the value at an index of a list or map.
func (t *Table) element(n *node, v raw, index int) (any, error) {
	if index > 0 { // the first takes the place of the NULLs that an empty list has
		if err := t.spend(n.leaves); err != nil {
			return nil, err
		}
	}
	e, err := t.value(n.element, v)
	if err == nil && e == nil && n.ElementRequired {
		err = errNull
	}
	return e, err
}

func (t *Table) list(n *node, v raw) (any, error) {
	out := []any{}
	for _, item := range v.items() {
		e, err := t.element(n, item, len(out))
		if err != nil {
			return nil, fmt.Errorf("element %d: %w", len(out), err)
		}
		out = append(out, e)
	}
	return out, nil
}

// mapping rejects a key that occurs twice, as OpenX does: DuckDB and others cannot read such a map.
func (t *Table) mapping(n *node, v raw) (any, error) {
	out, seen := []any{}, map[any]bool{}
	for name, item := range v.items() {
		k, err := t.value(n.key, name)
		if s, ok := k.(string); ok && t.reading.OpenX && !t.reading.CaseSensitive {
			k = strings.ToLower(s)
		}
		identity := k
		if number, ok := k.(*big.Int); ok {
			identity = number.String()
		}
		var e any
		if err == nil && seen[identity] {
			err = fmt.Errorf("the map already has the key %.50q", fmt.Sprint(identity))
		} else if err == nil {
			e, err = t.element(n, item, len(out))
		}
		if err != nil {
			return nil, fmt.Errorf("member %.50s: %w", name, err)
		}
		out, seen[identity] = append(out, k, e), true
	}
	return out, nil
}
