package tier

import (
	"context"
	"errors"
	"fmt"
	"sort"

	"github.com/runnel-io/runnel/stream"
)

// Query selects blocks of one shard.
type Query struct {
	Shard   stream.ShardID
	From    stream.Position // skip blocks that end before this position
	End     stream.Position // stop at a block that begins at or after this position; 0 means no limit
	FloorMs int64           // skip blocks that arrived before this time

	// The read ends with the block that reaches one of these limits. Records before From do not count.
	// MaxBytes counts the records' uncompressed size.
	MaxRecords, MaxBytes int
}

// Result is what a read found.
type Result struct {
	// Blocks are consecutive, shared, and must not be changed. They are empty only if no block matches.
	Blocks []stream.Block
	// Before is the number of records that the shard ever had before Blocks[0].
	Before uint64
	// More reports that further blocks match. The caller must then not go on to the next object.
	More bool
}

// Read returns the first blocks that match q. It may stop short of q's limits: at a few MiB, or
// before a page that cannot be read, whose error the next Read then returns.
func (c *Client) Read(ctx context.Context, ref Ref, q Query) (Result, error) {
	if c == nil {
		return Result{}, errNoStore(ref.Name)
	}
	res, err := c.read(ctx, ref, q)
	switch {
	case errors.Is(err, ErrMissing):
		c.count(func(s *Stats) { s.Missing, s.LastDamaged = s.Missing+1, ref.Name })
	case errors.Is(err, ErrCorrupt):
		c.count(func(s *Stats) { s.Corrupt, s.LastDamaged = s.Corrupt+1, ref.Name })
	}
	return res, err
}

func (c *Client) read(ctx context.Context, ref Ref, q Query) (Result, error) {
	object, err := c.index(ctx, ref)
	if err != nil {
		return Result{}, err
	}
	x := object.index
	if len(x.chunks) > 0 && x.stream != q.Shard.Stream {
		return Result{}, corrupt(ref.Name, fmt.Errorf("it holds stream %d, not stream %d", x.stream, q.Shard.Stream))
	}
	from, end := q.matching(x)
	if from >= end {
		return Result{}, nil
	}
	to := from + q.needed(x.chunks[from:end], c.cache.maxSpan())
	s := span{ref: ref, index: x, from: from, to: to, behind: from, ahead: end}
	switch {
	case q.MaxRecords <= 1: // a seek
		s.ahead = to
	case c.manyShardsRead(object, q.Shard.Index):
		s.behind, s.ahead = 0, len(x.chunks)
	}
	entries, err := c.fetch(ctx, s)
	if err != nil {
		return Result{}, err
	}
	res := Result{Before: x.chunks[from].before, More: to < end}
	for i := from; i < to; i++ {
		if len(entries) > 1 && entries[1].key.part == i {
			entries = entries[1:]
		}
		e := entries[0]
		if err := e.wait(ctx); err != nil {
			if len(res.Blocks) == 0 {
				return Result{}, err
			}
			res.More = true
			break
		}
		blocks := e.page.chunk(i - e.key.part)
		if i == from { // the other chunks have about as many blocks
			res.Blocks = make([]stream.Block, 0, min((to-from)*len(blocks), max(q.MaxRecords, 1)))
		}
		if q.collect(&res, blocks) {
			break
		}
	}
	return res, nil
}

// manyShardsRead notes a read of an object, and reports whether the object seems to be replayed as a
// whole. One request should then also fetch the neighbouring shards.
func (c *Client) manyShardsRead(object *entry, shard uint32) bool {
	const many = 4
	c.mu.Lock()
	defer c.mu.Unlock()
	if object.lastShard != shard {
		object.lastShard, object.shardChanges = shard, min(object.shardChanges+1, many)
	}
	return object.shardChanges == many
}

func (q *Query) skips(last stream.Position, arrivedMs int64) bool {
	return last < q.From || arrivedMs < q.FloorMs
}

func (q *Query) endsBefore(first stream.Position) bool { return q.End != 0 && first >= q.End }

// matching returns the range of the chunks that can have matching blocks.
func (q *Query) matching(x *index) (from, end int) {
	lo, hi := x.shard(q.Shard.Index)
	own := x.chunks[lo:hi]
	return lo + sort.Search(len(own), func(i int) bool { return !q.skips(own[i].last, own[i].lastArrivedMs) }),
		lo + sort.Search(len(own), func(i int) bool { return q.endsBefore(own[i].first) })
}

// needed returns how many of the matching chunks about reach q's limits without exceeding maxBytes.
func (q *Query) needed(chunks []chunk, maxBytes int64) (n int) {
	// The index shows only that the first chunk has one matching record.
	records, bytes := int64(1), int64(1)
	for n = 1; n < len(chunks) && records < int64(q.MaxRecords) && bytes < int64(q.MaxBytes); n++ {
		if chunks[n].end()-chunks[0].offset > maxBytes {
			break
		}
		records, bytes = records+int64(chunks[n].records), bytes+int64(chunks[n].bytes)+int64(chunks[n].growth)
	}
	return n
}

// collect adds a chunk's matching blocks to res, deducts them from q's limits, and reports whether
// the read is complete.
func (q *Query) collect(res *Result, blocks []stream.Block) (complete bool) {
	for _, b := range blocks {
		switch h := b.Header(); {
		case q.endsBefore(h.First):
			return true
		case q.skips(b.Last(), h.ArrivedMs):
			res.Before += uint64(h.Count)
		case len(res.Blocks) > 0 && (q.MaxRecords <= 0 || q.MaxBytes <= 0):
			res.More = true
			return true
		default:
			q.MaxRecords -= int(b.Last() + 1 - max(h.First, q.From))
			q.MaxBytes -= int(h.Bytes)
			res.Blocks = append(res.Blocks, b)
		}
	}
	return false
}
