package shardmap

import (
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// Tiles reports whether shards, which are sorted by hash range, cover the hash space exactly once.
func Tiles(open []*Shard) bool {
	if len(open) == 0 || open[0].Range.Start != (stream.HashKey{}) {
		return false
	}
	for i := 1; i < len(open); i++ {
		prev, cur := open[i-1].Range, open[i].Range
		if prev.End.Compare(cur.Start) >= 0 || prev.End.Next() != cur.Start {
			return false
		}
	}
	return open[len(open)-1].Range.End == stream.MaxHashKey
}

// Succeeds reports whether children can replace their parents among the open shards.
func Succeeds(open []*Shard, children []Child) bool {
	gone := make(map[uint32]bool, 2*len(children))
	var after []*Shard
	for _, ch := range children {
		gone[ch.Parent] = true
		if ch.Adjacent >= 0 {
			gone[uint32(ch.Adjacent)] = true
		}
		after = append(after, &Shard{Range: ch.Range})
	}
	for _, sh := range open {
		if gone[sh.ID.Index] {
			delete(gone, sh.ID.Index)
			continue
		}
		after = append(after, sh)
	}
	slices.SortFunc(after, func(a, b *Shard) int { return a.Range.Start.Compare(b.Range.Start) })
	return len(children) > 0 && len(gone) == 0 && Tiles(after)
}

// Parents returns the indexes of the parents of shards, in order.
func Parents(children []*Shard) []uint32 {
	var out []uint32
	for _, sh := range children {
		if sh.Parent >= 0 {
			out = append(out, uint32(sh.Parent))
		}
		if sh.Adjacent >= 0 {
			out = append(out, uint32(sh.Adjacent))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// KeepPlannedTimes sets the opening times of a round's children, and the closing times of their parents, to
// those with which the round was planned. The caller must have replaced these shards with copies.
func KeepPlannedTimes(all, planned []*Shard) {
	openedMs, closedMs := map[int64]int64{}, map[int64]int64{}
	for _, p := range planned {
		openedMs[int64(p.ID.Index)], closedMs[p.Parent], closedMs[p.Adjacent] = p.OpenedMs, p.OpenedMs, p.OpenedMs
	}
	for _, sh := range all {
		if ms, ok := openedMs[int64(sh.ID.Index)]; ok {
			sh.OpenedMs = ms
		} else if ms, ok := closedMs[int64(sh.ID.Index)]; ok {
			sh.ClosedMs = ms
		}
	}
}
