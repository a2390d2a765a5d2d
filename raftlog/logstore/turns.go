package logstore

import "github.com/runnel-io/runnel/storage/key"

// turns notices where a segment of rows begins. A segment that comes to lie in one
// table is never written again; one that a full memtable cuts in two is merged
// later. So room is made when one begins, as much as the one before has taken
// (docs/decisions/0003-write-amplification.md).
type turns struct {
	newest [256]uint64 // segment of each class, 0 before the first
	bytes  int64       // since the last turn
}

// at looks at the rows of the next entry. If a segment begins with them, it tells
// how many bytes the one before had.
func (t *turns) at(items []item) (ended int64, begins bool) {
	bytes := int64(0)
	for _, it := range items {
		k, err := key.ParseBlock(it.key)
		if err == nil && k.IsPack() { // they are in order wherever they are cut
			continue
		}
		bytes += int64(len(it.key)) + int64(it.length)
		if err != nil || k.Segment <= t.newest[k.Class] {
			continue
		}
		begins = begins || t.newest[k.Class] > 0
		t.newest[k.Class] = k.Segment
	}
	if begins {
		ended, t.bytes = t.bytes, 0
	}
	t.bytes += bytes
	return ended, begins
}
