package lineage

// This file bridges generations of shards that expired at the source before the copy had them.
//
// The oldest shard that is left becomes the child of the copy's shards that have its hash keys. A shard can have
// only two parents, so more are first merged in pairs into empty stand-ins, which take the indexes of expired shards.
//
//	copy:  | 0 | 1 | 2 | 3 |      source:  |       6       |      4 and 5 have expired
//	then:  |   4   |   5   |      and then 6

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// bridge returns the shards that can follow the open shards of a copy on the way to next, which is ordered by index.
func bridge(open, next []mirror.Shard, taken func(index uint32) bool) (bridged []mirror.Shard, _ error) {
	reserved := map[uint32]bool{}
	for _, child := range next {
		parents := open[holderOf(open, child.Range.Start) : holderOf(open, child.Range.End)+1]
		if len(parents) <= 2 {
			bridged = append(bridged, childOf(parents, child))
			continue
		}
		// The source needed a merge for each stand-in too, so there are enough indexes.
		var free []uint32
		for index := child.Index; index > 0 && len(free) < len(parents)-2; index-- {
			if !taken(index-1) && !reserved[index-1] {
				free, reserved[index-1] = append(free, index-1), true
			}
		}
		standIns, ok := firstMerges(parents, child, free)
		if !ok {
			return nil, fmt.Errorf("the shards between the copy's shards and %s have expired at the source, and left too few IDs to replace them", stream.ShardName(child.Index))
		}
		bridged = append(bridged, standIns...)
	}
	return bridged, nil
}

// firstMerges plans the merges that leave a child two parents, and returns those that need no other before them.
// It always gives the lowest index to the oldest pair, so the plan stays the same whichever are made first.
func firstMerges(parents []mirror.Shard, child mirror.Shard, descending []uint32) (first []mirror.Shard, ok bool) {
	row, planned := slices.Clone(parents), map[uint32]bool{}
	newest := func(pair int) uint32 { return max(row[pair].Index, row[pair+1].Index) }
	for _, index := range slices.Backward(descending) {
		at := 0
		for i := range len(row) - 1 {
			if newest(i) < newest(at) {
				at = i
			}
		}
		if newest(at) > index {
			return nil, false
		}
		merged := standIn(index, row[at:at+2], child)
		if !planned[row[at].Index] && !planned[row[at+1].Index] {
			first = append(first, merged)
		}
		row, planned[index] = slices.Replace(row, at, at+2, merged), true
	}
	return first, len(row) == 2
}

// childOf returns a shard with one or two parents. It keeps their order if the shard has them already.
func childOf(parents []mirror.Shard, child mirror.Shard) mirror.Shard {
	first, second := int64(parents[0].Index), int64(-1)
	if len(parents) == 2 {
		second = int64(parents[1].Index)
	}
	if child.Parent != second || child.Adjacent != first || second < 0 {
		child.Parent, child.Adjacent = first, second
	}
	return child
}

// standIn returns a shard with those hash keys of a pair that belong to their descendant.
func standIn(index uint32, pair []mirror.Shard, descendant mirror.Shard) mirror.Shard {
	sh := childOf(pair, descendant)
	sh.Index, sh.EndNumber, sh.Closed = index, "", true
	sh.CreatedSec = min(sh.CreatedSec, 1) // the broker raises it above the parents' creation times
	if pair[0].Range.Start.Compare(sh.Range.Start) > 0 {
		sh.Range.Start = pair[0].Range.Start
	}
	if pair[1].Range.End.Compare(sh.Range.End) < 0 {
		sh.Range.End = pair[1].Range.End
	}
	return sh
}

// Skips reports whether shards between the parents and the children have expired at the source.
func (s Step) Skips(source []mirror.Shard) bool {
	return slices.ContainsFunc(s.Children, func(child mirror.Shard) bool {
		original, ok := Find(source, child.Index)
		_, parentListed := Find(source, uint32(child.Parent))
		return !ok || original != child && (original.Parent >= 0 || !parentListed)
	})
}
