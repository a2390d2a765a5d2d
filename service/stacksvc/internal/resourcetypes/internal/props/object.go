// Package props reads, compares and converts untyped values: the properties of resources, and the
// inputs and outputs of operations.
package props

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Object is a JSON object or an XML element. Its methods take paths such as "A.B", return zero values for
// what is absent, and never modify it. A member whose value is nil counts as absent.
type Object map[string]any

// AsObject returns v if it is an object, and otherwise nil.
func AsObject(v any) Object {
	if o, ok := v.(Object); ok {
		return o
	}
	o, _ := v.(map[string]any)
	return o
}

// Get returns the value at path. The empty path is o itself.
func (o Object) Get(path string) any {
	var v any = o
	for name := range strings.FieldsFuncSeq(path, func(c rune) bool { return c == '.' }) {
		v = AsObject(v)[name]
	}
	return v
}

// Has reports whether there is a value at path.
func (o Object) Has(path string) bool { return o.Get(path) != nil }

// Object returns the object at path.
func (o Object) Object(path string) Object { return AsObject(o.Get(path)) }

// Text returns the scalar at path as text.
func (o Object) Text(path string) string { return Text(o.Get(path)) }

// Bool reports whether the value at path is true.
func (o Object) Bool(path string) bool { return o.Text(path) == "true" }

// Int returns the integer at path, or fallback.
func (o Object) Int(path string, fallback int64) int64 {
	if n, err := json.Number(o.Text(path)).Int64(); err == nil {
		return n
	}
	return fallback
}

// List returns the list at path. A single value is a list of one, because XML does not distinguish them.
func (o Object) List(path string) []any {
	v := o.Get(path)
	if texts, ok := v.([]string); ok {
		return each(texts, func(text string) any { return text })
	}
	if list, ok := v.([]any); ok || v == nil {
		return list
	}
	return []any{v}
}

// Objects returns the list of objects at path.
func (o Object) Objects(path string) []Object { return each(o.List(path), AsObject) }

// Texts returns the list of scalars at path.
func (o Object) Texts(path string) []string { return each(o.List(path), Text) }

func each[A, B any](list []A, f func(A) B) []B {
	out := make([]B, len(list))
	for i, v := range list {
		out[i] = f(v)
	}
	return out
}

// Keys returns the names of o's members in order.
func (o Object) Keys() []string { return slices.Sorted(maps.Keys(o)) }

// Pick returns the members with the given names, which are separated by spaces.
func (o Object) Pick(names string) Object {
	out := Object{}
	for name := range strings.FieldsSeq(names) {
		if o[name] != nil {
			out[name] = o[name]
		}
	}
	return out
}

// Omit returns the members other than those named.
func (o Object) Omit(names string) Object {
	out := o.With(nil)
	for name := range strings.FieldsSeq(names) {
		delete(out, name)
	}
	return out
}

// With returns a copy of o in which the members of other are set.
func (o Object) With(other Object) Object {
	out := make(Object, len(o)+len(other))
	maps.Copy(out, o)
	maps.Copy(out, other)
	return out
}

// Reset returns o with a default for each member, at any depth, that only old has. It serves operations
// that keep what their input omits. defaults is indexed by the members' own names.
func (o Object) Reset(old, defaults Object) Object {
	out := o.With(nil)
	for name, was := range old {
		if inner := AsObject(o[name]); inner != nil {
			out[name] = inner.Reset(AsObject(was), defaults)
		} else if o[name] == nil && defaults[name] != nil {
			out[name] = defaults[name]
		}
	}
	return out
}

// Find returns the first object that has the given text at path, or nil.
func Find(list []Object, path, text string) Object {
	if i := slices.IndexFunc(list, func(o Object) bool { return o.Text(path) == text }); i >= 0 {
		return list[i]
	}
	return nil
}

// Text returns a scalar as text, and "" for any other value.
func Text(v any) string {
	text, _ := scalar(v)
	return text
}

func scalar(v any) (string, bool) {
	switch v.(type) {
	case string, json.Number, bool, int, int64:
		return fmt.Sprint(v), true
	}
	return "", false
}

// JSON returns v as compact JSON with sorted keys.
func JSON(v any) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(v) // the values of this package always encode
	return strings.TrimSuffix(b.String(), "\n")
}

// Decode returns the JSON object in text, or nil.
func Decode(text string) (o Object) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if d.Decode(&o) != nil {
		return nil
	}
	return o
}

// Contains reports whether have equals want, apart from members that want does not have and the types of scalars.
func Contains(have, want any) bool {
	if text, ok := scalar(want); ok {
		return text == Text(have) || have == nil && (text == "false" || text == "0")
	}
	if list, ok := want.([]any); ok {
		other, _ := have.([]any)
		return slices.EqualFunc(other, list, Contains)
	}
	for name, v := range AsObject(want) {
		if !Contains(AsObject(have)[name], v) {
			return false
		}
	}
	return true
}

// TagsAt returns the tags at path, which are a map or a list of pairs.
func TagsAt(o Object, path string) Object {
	if all := o.Object(path); all != nil && strings.EqualFold(path, "Tags") { // at other paths, it is XML's list of one
		return all
	}
	tags := Object{}
	for _, pair := range o.Objects(path) {
		tags[pair.Text("Key")+pair.Text("TagKey")] = pair.Text("Value") + pair.Text("TagValue")
	}
	return tags
}
