package diskspace

import (
	"cmp"
	"slices"
)

// minGainBytes is the least that erasing a replica must free.
const minGainBytes = 256 << 10

// sizes describes a replica that waits for space.
type sizes struct {
	group                   uint32
	localBytes, leaderBytes int64
}

// plan returns the groups whose replicas should be erased and copied again. spareBytes is the space
// that may be used before the disk counts as full; it is negative if the disk is full.
//
// Even an outdated replica is a copy of older records, so it goes only if that ends the shortage.
func plan(waiting []sizes, spareBytes int64) (groups []uint32) {
	var local, leaders int64
	for _, r := range waiting {
		local, leaders = local+r.localBytes, leaders+r.leaderBytes
	}
	if len(waiting) == 0 || leaders <= spareBytes || leaders > spareBytes+local {
		return nil // the leaders' data fits beside the replicas, or not even in their place
	}
	for _, r := range waiting {
		if r.localBytes-r.leaderBytes >= max(minGainBytes, r.localBytes/16) {
			groups = append(groups, r.group)
		}
	}
	if len(groups) > 0 {
		return groups
	}
	// No group has shrunk, but new records have replaced expired ones, and a snapshot needs room for both.
	largest := slices.MaxFunc(waiting, func(a, b sizes) int { return cmp.Compare(a.localBytes, b.localBytes) })
	if largest.localBytes < minGainBytes {
		return nil
	}
	return []uint32{largest.group}
}
