package attr

import (
	"errors"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/varint"
)

// The storage encoding, also drawn in docs/internals/formats/tables.md:
//
//	item    = version field*        ascending by name
//	field   = bytes(name) value
//	value   = type bytes(payload)
//	bytes   = uvarint(length) data
//
//	S, B        the bytes             M     field*, ascending by name
//	N           see number.go         L     value*
//	SS, NS, BS  bytes(payload)+,      NULL  nothing
//	            ascending             BOOL  0 or 1
const (
	storageVersion = 1

	falsePayload = "\x00"
	truePayload  = "\x01"
)

// ErrCorrupt reports stored bytes that this package cannot have written.
var ErrCorrupt = errors.New("stored item or key is corrupt or has an unknown version")

// Encode appends the storage encoding of the item. Equal items have equal encodings.
func (it Item) Encode(dst []byte) []byte { return it.appendFields(append(dst, storageVersion)) }

func (it Item) appendFields(dst []byte) []byte {
	estimate := 0
	for _, f := range it {
		estimate += len(f.Name) + len(f.Value.payload) + 5
	}
	dst = slices.Grow(dst, estimate)
	for _, f := range it {
		dst = appendValue(varint.AppendSized(dst, f.Name), f.Value)
	}
	return dst
}

func appendValue(dst []byte, v Value) []byte {
	return varint.AppendSized(append(dst, byte(v.typ)), v.payload)
}

// DecodeItem reverses Item.Encode. The result does not alias data.
func DecodeItem(data []byte) (Item, error) {
	if len(data) == 0 || data[0] != storageVersion {
		return nil, ErrCorrupt
	}
	root := Value{M, string(data[1:])}
	if !root.valid(0) {
		return nil, ErrCorrupt
	}
	return root.Fields(), nil
}

// valid reports whether v, at the given nesting level, is canonical. The rest of the package relies
// on this and does not check payloads again.
func (v Value) valid(level int) bool {
	switch v.typ {
	case S, B:
		return true
	case N:
		return validNumber(v.payload)
	case Null:
		return v.payload == ""
	case Bool:
		return v.payload == falsePayload || v.payload == truePayload
	case M, L:
		return v.payload == "" || level < MaxDepth && v.validChildren(level+1)
	case SS, NS, BS:
		return v.payload != "" && v.validChildren(level)
	}
	return false
}

func (v Value) validChildren(level int) bool {
	r, previous := reader{rest: v.payload}, ""
	for first := true; r.rest != ""; first = false {
		key, child := r.child(v.typ)
		if v.typ.IsSet() {
			key = child.payload
		}
		if r.failed || !child.valid(level) || v.typ != L && !first && key <= previous {
			return false
		}
		previous = key
	}
	return true
}

// reader consumes a payload. After a failure it is empty.
type reader struct {
	rest   string
	failed bool
}

// child reads the next child of a container of the given type.
func (r *reader) child(container Type) (name string, v Value) {
	if container.IsSet() {
		return "", Value{container.member(), r.bytes()}
	}
	if container == M {
		name = r.bytes()
	}
	if r.rest != "" {
		v.typ, r.rest = Type(r.rest[0]), r.rest[1:]
	}
	v.payload = r.bytes()
	return name, v
}

// bytes reads a length, which must be in its shortest form, and that many bytes.
func (r *reader) bytes() string {
	length := 0
	for i := range min(len(r.rest), 4) {
		c := r.rest[i]
		length |= int(c&0x7f) << (7 * i)
		if c >= 0x80 {
			continue
		}
		data := r.rest[i+1:]
		if length > len(data) || c == 0 && i > 0 {
			break
		}
		r.rest = data[length:]
		return data[:length]
	}
	*r = reader{failed: true}
	return ""
}
