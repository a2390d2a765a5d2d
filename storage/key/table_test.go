package key

import (
	"bytes"
	"testing"
)

// A table may begin with the delete of all blocks of a group.
func TestATableOfBlocksEndsWithItsGroup(t *testing.T) {
	lo, hi := AllBlockBounds(3)
	if limit := TableLimit(lo); !bytes.Equal(limit, hi) {
		t.Errorf("it ends at %x, not %x", limit, hi)
	}
}

func TestInOneSegment(t *testing.T) {
	lo, hi := SegmentBounds(3, 0, 7)
	block, next := BlockKey{Group: 3, Segment: 7, First: 5}.Append(nil), BlockKey{Group: 3, Segment: 8}.Append(nil)
	all, _ := AllBlockBounds(3)
	for _, c := range []struct {
		lo, hi []byte
		want   bool
	}{{lo, hi, true}, {block, hi, true}, {lo, block, true}, {block, next, false}, {all, block, false}, {Log(3, 1), Log(3, 2), false}} {
		if got := InOneSegment(c.lo, c.hi); got != c.want {
			t.Errorf("%x to %x: %v", c.lo, c.hi, got)
		}
	}
}

func TestIndexedPacksOfAClassShareTables(t *testing.T) {
	limit := TableLimit(BlockKey{Group: 3, Class: FirstIndexedClass, Segment: 1, Shard: Packs(1)}.Append(nil))
	later := BlockKey{Group: 3, Class: FirstIndexedClass, Segment: 2, Shard: Packs(2)}.Append(nil)
	nextClass := BlockKey{Group: 3, Class: FirstIndexedClass + 1}.Append(nil)
	if bytes.Compare(later, limit) >= 0 || bytes.Compare(nextClass, limit) < 0 {
		t.Errorf("the table ends at %x", limit)
	}
}
