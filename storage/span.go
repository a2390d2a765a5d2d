package storage

import "bytes"

// Span is the keys of [Lo, Hi).
type Span struct{ Lo, Hi []byte }

func (a Span) overlaps(lo, hi []byte) bool {
	return (hi == nil || bytes.Compare(a.Lo, hi) < 0) && (lo == nil || bytes.Compare(lo, a.Hi) < 0)
}

// Has tells whether k is one of the keys.
func (a Span) Has(k []byte) bool {
	return bytes.Compare(a.Lo, k) <= 0 && bytes.Compare(k, a.Hi) < 0
}

// Without is what is left of the span beside holes. Both are in the order of keys.
func (a Span) Without(holes []Span) (left []Span) {
	for _, h := range holes {
		if !h.overlaps(a.Lo, a.Hi) {
			continue
		}
		if bytes.Compare(a.Lo, h.Lo) < 0 {
			left = append(left, Span{a.Lo, h.Lo})
		}
		if bytes.Compare(h.Hi, a.Hi) >= 0 {
			return left
		}
		a.Lo = h.Hi
	}
	return append(left, a)
}
