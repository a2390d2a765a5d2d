package hive

import "unsafe"

// slabValues is how many values share an allocation. It is small, because any of them keeps all alive.
const slabValues = 64

// slab allocates values of a row many at a time. Allocating each alone costs as much as parsing it.
// Memory is never reused, so rows may be kept.
type slab[T any] struct{ free []T }

// take returns n zero values.
func (s *slab[T]) take(n int) []T {
	if n > slabValues/2 || n == 0 {
		return make([]T, n)
	}
	if len(s.free) < n {
		s.free = make([]T, slabValues)
	}
	taken := s.free[:n:n]
	s.free = s.free[n:]
	return taken
}

// box returns any(v), except that the interface points into the slab and so needs no allocation of its own.
// An interface is a type word followed by a pointer to its value, for every type that is not itself a pointer.
func box[T string | int64 | float64](s *slab[T], v T) any {
	var zero T
	place, boxed := &s.take(1)[0], any(zero) // zero values are not allocated
	*place = v
	(*[2]unsafe.Pointer)(unsafe.Pointer(&boxed))[1] = unsafe.Pointer(place)
	return boxed
}
