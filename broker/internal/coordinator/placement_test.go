package coordinator

import (
	"fmt"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

// kvFrom4To7 gives the kinds of a cluster that used the key-value store before it grew.
func kvFrom4To7(group uint32) uint8 {
	if group >= 4 && group <= 7 {
		return 1
	}
	return 0
}

// Another result would lose stored consumer groups.
func TestPlacementIsPinned(t *testing.T) {
	for last, want := range map[uint32][]uint32{0: {2, 3, 1, 3, 1}, 30: {3, 8, 27, 24, 3}} {
		var got []uint32
		for _, name := range []string{"a", "b", "c", "readers", "billing"} {
			got = append(got, placement{300, 3, last, kvFrom4To7}.groupFor(name))
		}
		if !slices.Equal(got, want) {
			t.Errorf("up to group %d: got %v, want %v", last, got, want)
		}
	}
}

func TestPlacementSpreadsOverGroupsOfShards(t *testing.T) {
	const last, mean = 16, 500
	counts := map[uint32]int{}
	for id := range stream.StreamID((last - 4) * mean) {
		p := placement{id, 3, last, kvFrom4To7}
		group := p.groupFor(fmt.Sprint("readers-", id%3))
		if counts[group]++; !slices.Contains(p.groups(), group) {
			t.Fatalf("a listing of stream %d asks %v and misses group %d", id, p.groups(), group)
		}
	}
	for group, count := range counts {
		if group > last || kvFrom4To7(group) != 0 || count < mean*4/5 || count > mean*6/5 || len(counts) != last-4 {
			t.Fatalf("consumer groups by data group: %v", counts)
		}
	}
}
