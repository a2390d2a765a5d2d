package shardlog

import (
	"github.com/runnel-io/runnel/internal/lib/prefetch"
	"github.com/runnel-io/runnel/stream"
)

// With thousands of shards, almost none is in the CPU cache when its next block arrives, and cache
// misses would dominate Apply. The code in this file avoids some and overlaps the rest.
// It has no effect on any row. BenchmarkApply measures it.

// lookup caches Machine.shards in arrays, which a pack's blocks traverse in order. It must be reset
// whenever a shard is deleted. The zero value is empty.
type lookup struct {
	pages map[stream.ShardID]*[pageShards]*shard // by their first shard
	found []*shard
}

const (
	pageShards = 256
	// minPagedBlocks keeps streams with few shards from allocating pages.
	minPagedBlocks = 4
)

// shardsOf returns the shard of each block of a pack, or nil where it is unknown. The result is
// valid until the next call.
func (l *lookup) shardsOf(all map[stream.ShardID]*shard, of stream.StreamID, blocks []stream.Outline) []*shard {
	l.found = l.found[:0]
	var page *[pageShards]*shard
	var first uint32
	for i := range blocks {
		id := stream.ShardID{Stream: of, Index: blocks[i].Shard}
		if len(blocks) < minPagedBlocks {
			l.found = append(l.found, all[id])
			continue
		}
		if page == nil || id.Index-first >= pageShards {
			first = id.Index - id.Index%pageShards
			page = l.page(stream.ShardID{Stream: of, Index: first})
		}
		s := page[id.Index-first]
		if s == nil {
			if s = all[id]; s != nil && s.Phase != Deleting {
				page[id.Index-first] = s
			}
		}
		l.found = append(l.found, s)
	}
	prefetchShards(l.found)
	return l.found
}

func (l *lookup) page(first stream.ShardID) *[pageShards]*shard {
	page := l.pages[first]
	if page == nil {
		if l.pages == nil {
			l.pages = map[stream.ShardID]*[pageShards]*shard{}
		}
		page = new([pageShards]*shard)
		l.pages[first] = page
	}
	return page
}

// prefetchShards requests what applying a block touches. The misses overlap only in tight loops:
// interleaving these requests with the checksums of the blocks is slower.
func prefetchShards(shards []*shard) {
	for _, s := range shards {
		prefetch.Line(s)
	}
	for _, s := range shards {
		if s != nil {
			prefetch.Line(&s.mu)
			prefetch.Line(&s.watchers)
			prefetch.Line(&s.Phase)
		}
	}
	for _, s := range shards {
		if s != nil && len(s.packs) < cap(s.packs) {
			prefetch.Slice(s.packs[len(s.packs) : len(s.packs)+1])
		}
	}
}
