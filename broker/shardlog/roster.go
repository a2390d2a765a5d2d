package shardlog

import (
	"maps"
	"slices"

	"github.com/runnel-io/runnel/internal/prefetch"
	"github.com/runnel-io/runnel/stream"
)

// roster is the shards of the group in the order of their ids, which is that of the blocks in
// packs: it is walked, where a map would have the processor wait for memory block by block. It is
// made when it is needed; the zero roster is outdated.
type roster struct {
	shards  []*shard
	streams map[stream.StreamID]streamRoster
	found   []*shard
	at      int // where the last walk has ended
}

// nearIndexes is up to how far a walk is shorter than a search.
const nearIndexes = 256

// streamRoster is the part of one stream.
type streamRoster struct {
	indexes []uint32
	shards  []*shard
}

// outdate is called when a shard comes or goes.
func (r *roster) outdate() { r.shards, r.streams = nil, nil }

func (r *roster) all(of map[stream.ShardID]*shard) []*shard {
	if r.streams != nil {
		return r.shards
	}
	r.shards, r.streams = make([]*shard, len(of)), map[stream.StreamID]streamRoster{}
	for i, id := range slices.SortedFunc(maps.Keys(of), compareShards) {
		r.shards[i] = of[id]
		part := r.streams[id.Stream]
		r.streams[id.Stream] = streamRoster{append(part.indexes, id.Index), r.shards[i-len(part.shards) : i+1]}
	}
	return r.shards
}

// find tells the shards of a pack's blocks, nil for those that are unknown; good until the next call.
func (r *roster) find(of map[stream.ShardID]*shard, in stream.StreamID, pack stream.Pack) []*shard {
	r.all(of)
	part := r.streams[in]
	r.found = r.found[:0]
	at := r.at
	if at >= len(part.indexes) || part.indexes[at] > pack.Shard(0) || pack.Shard(0)-part.indexes[at] > nearIndexes {
		at, _ = slices.BinarySearch(part.indexes, pack.Shard(0))
	}
	from := at
	for i := range pack.Len() {
		index := pack.Shard(i)
		for at < len(part.indexes) && part.indexes[at] < index {
			at++
		}
		var s *shard
		if at < len(part.indexes) && part.indexes[at] == index {
			s = part.shards[at]
		}
		r.found = append(r.found, s)
	}
	// The next pack goes on from here, about as far.
	ahead := min(at+at-from+1, len(part.indexes))
	prefetch.Slice(part.indexes[at:ahead])
	prefetch.Slice(part.shards[at:ahead])
	r.at = at
	return r.found
}
