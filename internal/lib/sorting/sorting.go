// Package sorting has short names for the sorting functions of package slices. New code calls slices directly.
package sorting

import (
	"iter"
	"slices"
)

// Sort is like slices.SortFunc.
func Sort[S ~[]E, E any](s S, compare func(a, b E) int) {
	slices.SortFunc(s, compare)
}

// Stable is like slices.SortStableFunc.
func Stable[S ~[]E, E any](s S, compare func(a, b E) int) {
	slices.SortStableFunc(s, compare)
}

// Sorted is like slices.SortedFunc.
func Sorted[E any](values iter.Seq[E], compare func(a, b E) int) []E {
	return slices.SortedFunc(values, compare)
}
