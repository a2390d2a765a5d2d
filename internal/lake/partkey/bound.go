package partkey

import (
	"cmp"
	"math"
	"slices"
)

// Bound is a set of partitions that includes all that satisfy a condition. It may include others, so
// the caller must still apply the condition. The zero Bound includes every partition.
type Bound struct {
	// A partition is included if it is in all intervals, and in one Bound of each union.
	intervals []interval
	unions    [][]Bound
}

// And returns the intersection of two bounds.
func And(a, b Bound) Bound {
	both := Bound{slices.Clone(a.intervals), slices.Concat(a.unions, b.unions)}
	for _, in := range b.intervals {
		i := slices.IndexFunc(both.intervals, func(other interval) bool { return other.key == in.key && other.order == in.order })
		if i < 0 {
			both.intervals = append(both.intervals, in)
		} else {
			both.intervals[i].intersect(in)
		}
	}
	return both
}

// Or returns the union of one or more bounds.
func Or(bounds ...Bound) Bound {
	if len(bounds) == 1 {
		return bounds[0]
	}
	return Bound{unions: [][]Bound{bounds}}
}

// Skip returns nil if b includes the partition with these values. Otherwise it returns a greater key
// than the partition's, such that b includes nothing between the two. shapes has the shapes in the
// table, by the index of the partition key.
func (b Bound) Skip(values []string, shapes map[int]Shapes) []byte {
	to := b.next(values, shapes)
	if to == stay {
		return nil
	}
	return append(Append(nil, values[:to.key]), escape.Replace(to.value)...)
}

// jump leads from a partition to the first one that has the same values before a key, and at least
// a value for that key.
type jump struct {
	key   int
	value string
}

var stay = jump{key: math.MaxInt}

// beyond reports whether j leads further than another jump from the same partition.
func (j jump) beyond(other jump) bool {
	return cmp.Or(cmp.Compare(other.key, j.key), cmp.Compare(j.value, other.value)) > 0
}

// next returns the longest jump that any part of the intersection allows.
func (b Bound) next(values []string, shapes map[int]Shapes) jump {
	longest := stay
	for _, in := range b.intervals {
		if in.key >= len(values) { // the table's keys changed while the partition was created
			continue
		}
		if j := (jump{in.key, in.next(values[in.key], shapes[in.key])}); j.value != values[in.key] && j.beyond(longest) {
			longest = j
		}
	}
	for _, union := range b.unions {
		shortest := jump{0, afterAll}
		for i := 0; i < len(union) && shortest.beyond(longest); i++ {
			if j := union[i].next(values, shapes); shortest.beyond(j) {
				shortest = j
			}
		}
		if shortest.beyond(longest) {
			longest = shortest
		}
	}
	return longest
}
