// Package lists has what package slices lacks. It suits code that converts between API messages
// and Go types:
//
//	resp.Streams = lists.Map(infos, streamMessage)
package lists

import "slices"

// Map returns the result of f for each item, in order. It returns nil if there are no items.
func Map[T, U any](items []T, f func(T) U) []U {
	out := slices.Grow([]U(nil), len(items))
	for _, item := range items {
		out = append(out, f(item))
	}
	return out
}
