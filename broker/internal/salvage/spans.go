package salvage

import (
	"iter"
	"slices"

	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/stream"
)

// RangesIn yields the parts of the positions [first, last] at which a shard was in a group, each as its
// first and last position. It leaves out expired spans. h must not be nil.
func RangesIn(h *spans.History, group uint32, first, last stream.Position) iter.Seq2[stream.Position, stream.Position] {
	return func(yield func(stream.Position, stream.Position) bool) {
		previous := h.DroppedLast
		for _, span := range append(slices.Clip(h.Spans), spans.Span{Group: h.Head, Last: stream.MaxPosition}) {
			from, to := max(first, previous+1), min(last, span.Last)
			if span.Group == group && from <= to && !yield(from, to) {
				return
			}
			previous = span.Last
		}
	}
}
