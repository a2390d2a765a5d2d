package shapes

import (
	"maps"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// Page returns the first limit items for which wanted returns true, and reports whether more follow.
// Sort the items by a key, and let wanted reject the keys up to the last one of the previous page:
// a listing then misses no item that exists throughout, whatever else is created or deleted.
func Page[T any](all []T, limit int64, wanted func(T) bool) (page []T, more bool) {
	for _, item := range all {
		if !wanted(item) {
			continue
		}
		if int64(len(page)) >= limit {
			return page, true
		}
		page = append(page, item)
	}
	return page, false
}

// Empty returns the result of an operation whose response has no members. A nil Reply has no body at all.
func Empty(err error) (shape.Reply, error) {
	if err != nil {
		return nil, err
	}
	return func(shape.Out) {}, nil
}

// WriteText writes a string member, such as the token of the next page, unless it is empty.
func WriteText(o shape.Out, name, value string) {
	if value != "" {
		o.Text(name, value)
	}
}

// WriteList writes a list of structures. write writes the members of one.
func WriteList[T any](o shape.Out, name string, items []T, write func(shape.Out, T)) {
	o.List(name, func(o shape.Out) {
		for _, item := range items {
			o.Item(func(o shape.Out) { write(o, item) })
		}
	})
}

// WriteMap writes a map of strings in the order of its keys.
func WriteMap(o shape.Out, name string, m map[string]string) {
	o.Struct(name, func(o shape.Out) {
		for _, key := range slices.Sorted(maps.Keys(m)) {
			o.Key(key)
			o.Encoder.Text(m[key])
		}
	})
}

// WriteTags writes the member Tags as a list of Key and Value, in the order of the keys.
func WriteTags(o shape.Out, tags map[string]string) {
	WriteList(o, "Tags", slices.Sorted(maps.Keys(tags)), func(o shape.Out, key string) {
		o.Text("Key", key)
		o.Text("Value", tags[key])
	})
}
