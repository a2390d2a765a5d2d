// Package attr implements DynamoDB's data model: attribute values, items, exact numbers, and their
// encodings in JSON, in storage and in keys.
//
// A Value holds its canonical storage encoding rather than a tree. Equal values therefore have
// equal bytes, an item takes about as much memory as it takes on disk, and reading a stored item
// allocates nothing for nested values. Values and items are immutable and safe for concurrent use.
package attr

import (
	"iter"
	"slices"
	"strings"
)

const (
	// MaxItemSize is the largest Size of a stored item.
	MaxItemSize = 400 << 10
	// MaxDepth is the largest Depth of an attribute of an item.
	MaxDepth = 32
	// containerSize is the Size of an empty list or map.
	containerSize = 3
)

// Type is the data type of a value.
type Type uint8

// The data types. Their numbers are stored and must not change.
const (
	None Type = iota // the type of an absent value
	S
	N
	B
	SS
	NS
	BS
	M
	L
	Null
	Bool
)

var typeNames = [...]string{"", "S", "N", "B", "SS", "NS", "BS", "M", "L", "NULL", "BOOL"}

// String returns the name of t in the API.
func (t Type) String() string { return typeNames[t] }

// ParseType returns the type with the given API name.
func ParseType(name string) (Type, bool) {
	i := slices.Index(typeNames[:], name)
	return Type(max(i, 0)), i > 0
}

// IsOrdered reports whether t is S, N or B: the types that keys and set members can have.
func (t Type) IsOrdered() bool { return S <= t && t <= B }

// IsSet reports whether t is SS, NS or BS.
func (t Type) IsSet() bool { return SS <= t && t <= BS }

// member returns the type of the members of a set type.
func (t Type) member() Type { return t - SS + S }

// Value is an attribute value. Two values are equal in DynamoDB's sense exactly if they are ==.
// The zero Value stands for an absent attribute.
type Value struct {
	typ     Type
	payload string // see storage.go
}

// String returns a value of type S.
func String(s string) Value { return Value{S, s} }

// Binary returns a value of type B.
func Binary(b string) Value { return Value{B, b} }

// Map returns a value of type M.
func Map(entries Item) Value { return Value{M, string(entries.appendFields(nil))} }

// ListBuilder builds a value of type L. Its zero value is an empty list.
type ListBuilder struct{ payload []byte }

// Append adds v to the list, unless v is absent.
func (b *ListBuilder) Append(v Value) {
	if v.Exists() {
		b.payload = appendValue(b.payload, v)
	}
}

// Value returns the list.
func (b *ListBuilder) Value() Value { return Value{L, string(b.payload)} }

// Concat returns the elements of the given lists as one list.
func Concat(lists ...Value) Value {
	payloads := make([]string, len(lists))
	for i, list := range lists {
		payloads[i] = list.payload
	}
	return Value{L, strings.Join(payloads, "")}
}

// Type returns the type of v, or None if v is absent.
func (v Value) Type() Type { return v.typ }

// Exists reports whether v is present.
func (v Value) Exists() bool { return v.typ != None }

// Text returns the bytes of an S or B, or the normalized digits of an N. Otherwise it returns "".
func (v Value) Text() string {
	switch v.typ {
	case S, B:
		return v.payload
	case N:
		return string(unpack(v.payload).appendText(nil))
	}
	return ""
}

// String returns v in DynamoDB's JSON.
func (v Value) String() string { return string(v.AppendJSON(nil)) }

// Children iterates over a map's entries by name, a list's elements by position, or a set's members
// in ascending order. Only a map's entries have names. Other types have no children.
func (v Value) Children() iter.Seq2[string, Value] {
	return func(yield func(string, Value) bool) {
		if !v.typ.hasChildren() {
			return
		}
		for r := (reader{rest: v.payload}); r.rest != ""; {
			if !yield(r.child(v.typ)) {
				return
			}
		}
	}
}

func (t Type) hasChildren() bool { return SS <= t && t <= L }

// Len returns the number of children of v.
func (v Value) Len() int {
	n := 0
	for range v.Children() {
		n++
	}
	return n
}

// Get returns an entry of a map. The result is absent if v is not a map or has no such entry.
func (v Value) Get(name string) Value {
	if v.typ == M {
		for key, child := range v.Children() {
			if key == name {
				return child
			}
		}
	}
	return Value{}
}

// at returns the child at a position, or an absent value.
func (v Value) at(position int) Value {
	for _, child := range v.Children() {
		if position == 0 {
			return child
		}
		position--
	}
	return Value{}
}

// Fields returns the entries of v, which must be a map.
func (v Value) Fields() Item {
	fields := make(Item, 0, v.Len())
	for name, child := range v.Children() {
		fields = append(fields, Field{name, child})
	}
	return fields
}

// Size returns the number of bytes that v counts towards the item size limit and consumed capacity.
func (v Value) Size() int {
	size, overhead := 0, 0
	switch v.typ {
	case None, S, N, B:
		return len(v.payload)
	case Null, Bool:
		return 1
	case M, L:
		size, overhead = containerSize, 1
	}
	for name, child := range v.Children() {
		size += overhead + len(name) + child.Size()
	}
	return size
}

// Depth returns the number of nesting levels of v. A value without nested values has one.
func (v Value) Depth() int {
	deepest := 0
	if v.typ == M || v.typ == L {
		for _, child := range v.Children() {
			deepest = max(deepest, child.Depth())
		}
	}
	return 1 + deepest
}

// Compare orders two strings, two numbers or two binaries. For any other pair, ok is false.
func Compare(a, b Value) (order int, ok bool) {
	if a.typ != b.typ || !a.typ.IsOrdered() {
		return 0, false
	}
	return strings.Compare(a.payload, b.payload), true
}
