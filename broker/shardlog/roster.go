package shardlog

import (
	"maps"
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// roster is the shards of the group in the order of their ids, which is that of the blocks in
// packs. Of thousands of shards hardly one is in the processor's cache, and to wait for memory
// block by block would be most of what Apply does: the roster is walked, and it fetches the
// shards of a pack together. It is made when it is needed; the zero roster is outdated.
type roster struct {
	ids    []stream.ShardID
	shards []*shard
	found  []*shard
	read   uint64 // of what was fetched, so that the compiler does not leave that out
}

// outdate is called when a shard comes or goes.
func (r *roster) outdate() { r.ids, r.shards = nil, nil }

func (r *roster) all(of map[stream.ShardID]*shard) []*shard {
	if r.ids == nil {
		r.ids = slices.SortedFunc(maps.Keys(of), compareShards)
		r.shards = make([]*shard, len(r.ids))
		for i, id := range r.ids {
			r.shards[i] = of[id]
		}
	}
	return r.shards
}

// find tells the shards of a pack's blocks, nil for those that are unknown; good until the next call.
func (r *roster) find(of map[stream.ShardID]*shard, in stream.StreamID, pack stream.Pack) []*shard {
	shards := r.all(of)
	r.found = r.found[:0]
	at, _ := slices.BinarySearchFunc(r.ids, stream.ShardID{Stream: in, Index: pack.Shard(0)}, compareShards)
	for i := range pack.Len() {
		id := stream.ShardID{Stream: in, Index: pack.Shard(i)}
		for at < len(r.ids) && r.ids[at].Stream == in && r.ids[at].Index < id.Index {
			at++
		}
		var s *shard
		if at < len(r.ids) && r.ids[at] == id {
			s = shards[at]
		}
		r.found = append(r.found, s)
	}
	r.fetch()
	return r.found
}

// fetch reads something of each cache line that taking a block will need.
func (r *roster) fetch() {
	var sum uint64
	for _, s := range r.found {
		if s != nil {
			sum += uint64(s.ID.Index) + uint64(s.OpenedMs) + s.Records + s.open.before
			if n := len(s.open.packs); n > 0 {
				sum += uint64(s.open.packs[n-1].at)
			}
		}
	}
	r.read = sum
}
