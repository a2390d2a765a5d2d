package attr

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf16"
)

// directLookups is how many lookups a Finder serves before it builds indexes. Most expressions need
// fewer, and so allocate nothing.
const directLookups = 8

// Finder looks inside values. A direct lookup decodes a container from its start, and one expression
// can make hundreds of lookups. A Finder therefore indexes the containers, at 4 bytes for each child
// and twice that for Contains. The zero Finder is ready to use. It is not safe for concurrent use.
type Finder struct {
	lookups int
	indexes map[Value]*index
}

// index describes one value.
type index struct {
	length  int
	offsets []uint32 // of the children in the payload
	byValue []uint32 // offsets, sorted by compareEncodings; nil until Contains needs it
}

// indexOf returns nil if the lookup should be direct.
func (f *Finder) indexOf(v Value) *index {
	if f.lookups++; f.lookups <= directLookups {
		return nil
	}
	if x := f.indexes[v]; x != nil {
		return x
	}
	x := &index{length: v.length()}
	if v.typ.hasChildren() {
		x.offsets = make([]uint32, 0, x.length)
		for r := (reader{rest: v.payload}); r.rest != ""; r.child(v.typ) {
			x.offsets = append(x.offsets, uint32(len(v.payload)-len(r.rest)))
		}
	}
	if f.indexes == nil {
		f.indexes = map[Value]*index{}
	}
	f.indexes[v] = x
	return x
}

func (v Value) childAt(offset uint32) Field {
	r := reader{rest: v.payload[offset:]}
	name, child := r.child(v.typ)
	return Field{name, child}
}

// At returns an element of a list. The result is absent if v is not a list or is too short.
func (f *Finder) At(v Value, position int) Value {
	if v.typ != L {
		return Value{}
	}
	switch x := f.indexOf(v); {
	case x == nil:
		return v.at(position)
	case position < len(x.offsets):
		return v.childAt(x.offsets[position]).Value
	}
	return Value{}
}

// Get is like Value.Get.
func (f *Finder) Get(v Value, name string) Value {
	if v.typ != M {
		return Value{}
	}
	x := f.indexOf(v)
	if x == nil {
		return v.Get(name)
	}
	i, found := slices.BinarySearchFunc(x.offsets, name, func(offset uint32, name string) int {
		return strings.Compare(v.childAt(offset).Name, name)
	})
	if !found {
		return Value{}
	}
	return v.childAt(x.offsets[i]).Value
}

// Contains reports whether v is a list or set that has the given child.
func (f *Finder) Contains(v, child Value) bool {
	if v.typ != L && !v.typ.IsSet() {
		return false
	}
	x := f.indexOf(v)
	if x == nil {
		for _, c := range v.Children() {
			if c == child {
				return true
			}
		}
		return false
	}
	compare := func(offset uint32, to Value) int { return compareEncodings(v.childAt(offset).Value, to) }
	if x.byValue == nil {
		x.byValue = slices.Clone(x.offsets)
		slices.SortFunc(x.byValue, func(a, b uint32) int { return compare(a, v.childAt(b).Value) })
	}
	_, found := slices.BinarySearchFunc(x.byValue, child, compare)
	return found
}

func compareEncodings(a, b Value) int {
	return cmp.Or(cmp.Compare(a.typ, b.typ), strings.Compare(a.payload, b.payload))
}

// Length returns the number of UTF-16 code units of a string, or else the number of children of v.
func (f *Finder) Length(v Value) int {
	if x := f.indexOf(v); x != nil {
		return x.length
	}
	return v.length()
}

func (v Value) length() int {
	if v.typ != S {
		return v.Len()
	}
	n := 0
	for _, r := range v.payload {
		n += utf16.RuneLen(r)
	}
	return n
}
