package attempts

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/internal/core/invocation"
)

// DefaultLimit is the memory of an Index until it is resized.
const DefaultLimit = 32 << 20

// slotBytes is what an element of bucket.newest takes on average, with the map's free slots.
const slotBytes = 28

// Index holds the marks of all groups on a node, within a limit of memory. Beyond the limit it forgets the oldest.
//
// The Index is not replicated state. Only a leader consults it, before it proposes, so replicas with different limits
// still apply the same entries. Forgetting a mark can store a record twice, but cannot lose one.
//
// It is safe for concurrent use.
type Index struct {
	mu          sync.RWMutex
	limit, used int64
	groups      map[uint32][]*bucket // oldest first
	forgottenMs int64                // the stamp of the newest mark that was dropped for lack of memory
}

// bucket holds one group's marks of a short time, which are dropped together. It has no pointers for the garbage
// collector to follow.
type bucket struct {
	// data holds each mark behind a u32le: the offset, plus one, of the previous mark in the same slot.
	data   []byte
	newest map[uint64]uint32 // by slot: the offset, plus one, of the newest mark
	period int64             // of the group's lived time
	lastMs int64             // the stamp of the newest mark
}

func (b *bucket) size() int64 { return int64(cap(b.data) + len(b.newest)*slotBytes) }

func slotOf(id invocation.ID) uint64 { return id.Hi ^ id.Lo }

// NewIndex returns an empty Index with DefaultLimit.
func NewIndex() *Index { return &Index{limit: DefaultLimit, groups: map[uint32][]*bucket{}} }

// Resize sets the limit of memory.
func (x *Index) Resize(bytes int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.limit = bytes
	x.shrink()
}

// Usage returns the memory in use, and the stamp of the newest mark that was dropped for lack of it, or 0.
func (x *Index) Usage() (bytes, forgottenMs int64) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.used, x.forgottenMs
}

// Find returns a group's marks of a call.
func (x *Index) Find(group uint32, id invocation.ID) (marks []Mark) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, b := range x.groups[group] {
		for at := b.newest[slotOf(id)]; at != 0; at = binary.LittleEndian.Uint32(b.data[at-1:]) {
			if encoded, _ := cut(b.data[at-1+4:]); idOf(encoded) == id {
				if m, err := decode(encoded); err == nil {
					marks = append(marks, m)
				}
			}
		}
	}
	return marks
}

// DropGroup forgets the marks of a replica that has been erased.
func (x *Index) DropGroup(group uint32) { x.dropBefore(group, math.MaxInt64) }

// add indexes the marks of one entry.
func (x *Index) add(group uint32, r row) {
	x.mu.Lock()
	defer x.mu.Unlock()
	all := x.groups[group]
	// Many small buckets would slow down Find, and a few large ones would make the window jump.
	const bucketsPerLimit = 16
	if n := len(all); n == 0 || all[n-1].period != r.period || all[n-1].size() >= x.limit/bucketsPerLimit {
		all = append(all, &bucket{newest: map[uint64]uint32{}, period: r.period})
		x.groups[group] = all
	}
	b := all[len(all)-1]
	x.used -= b.size()
	for list := r.marks; len(list) > 0; {
		var mark []byte
		mark, list = cut(list)
		slot, at := slotOf(idOf(mark)), uint32(len(b.data))+1
		b.data = append(binary.LittleEndian.AppendUint32(b.data, b.newest[slot]), mark...)
		b.newest[slot] = at
	}
	b.lastMs = r.stampMs
	x.used += b.size()
	x.shrink()
}

// dropBefore forgets a group's marks of earlier periods.
func (x *Index) dropBefore(group uint32, period int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for len(x.groups[group]) > 0 && x.groups[group][0].period < period {
		x.dropOldest(group)
	}
}

// shrink drops the oldest buckets of any group until the rest fit.
func (x *Index) shrink() {
	for x.used > x.limit && len(x.groups) > 0 {
		groups := slices.Sorted(maps.Keys(x.groups))
		oldest := groups[0]
		for _, g := range groups {
			if x.groups[g][0].lastMs < x.groups[oldest][0].lastMs {
				oldest = g
			}
		}
		x.forgottenMs = max(x.forgottenMs, x.groups[oldest][0].lastMs)
		x.dropOldest(oldest)
	}
}

func (x *Index) dropOldest(group uint32) {
	all := x.groups[group]
	x.used -= all[0].size()
	if x.groups[group] = slices.Delete(all, 0, 1); len(all) == 1 {
		delete(x.groups, group)
	}
}
