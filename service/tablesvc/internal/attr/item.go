package attr

import (
	"slices"
	"strings"
)

// Field is a named attribute.
type Field struct {
	Name  string
	Value Value
}

// Item is a set of attributes, sorted by name. A nil Item stands for an item that does not exist.
type Item []Field

// NewItem returns an item of the given fields. The last field of a name wins, and absent values
// are left out.
func NewItem(fields ...Field) Item {
	return normalize(append(make(Item, 0, len(fields)), fields...))
}

// normalize is NewItem in place.
func normalize(fields Item) Item {
	slices.SortStableFunc(fields, func(a, b Field) int { return strings.Compare(a.Name, b.Name) })
	kept := fields[:0]
	for i, f := range fields {
		if f.Value.Exists() && (i+1 == len(fields) || fields[i+1].Name != f.Name) {
			kept = append(kept, f)
		}
	}
	return kept
}

// Find returns the position of an attribute and whether it exists.
func (it Item) Find(name string) (int, bool) {
	return slices.BinarySearchFunc(it, name, func(f Field, name string) int { return strings.Compare(f.Name, name) })
}

// Get returns an attribute, or an absent value.
func (it Item) Get(name string) Value {
	if i, ok := it.Find(name); ok {
		return it[i].Value
	}
	return Value{}
}

// With returns a copy of the item with one attribute set, or removed if v is absent.
func (it Item) With(name string, v Value) Item {
	return normalize(append(slices.Clip(it), Field{name, v}))
}

// Pick returns the attributes with the given names. Names may repeat or be absent.
func (it Item) Pick(names ...string) Item {
	picked := make(Item, len(names))
	for i, name := range names {
		picked[i] = Field{name, it.Get(name)}
	}
	return normalize(picked)
}

// Size returns the number of bytes that count towards MaxItemSize and consumed capacity.
func (it Item) Size() int {
	size := 0
	for _, f := range it {
		size += len(f.Name) + f.Value.Size()
	}
	return size
}

// Equal reports whether two items have the same attributes.
func (it Item) Equal(other Item) bool { return slices.Equal(it, other) }

// String returns the item in DynamoDB's JSON.
func (it Item) String() string { return string(it.AppendJSON(nil)) }
