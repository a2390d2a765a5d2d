package tier

import (
	"context"
	"errors"
	"fmt"
	"sort"

	"github.com/runnel-io/runnel/internal/core/borrow"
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

	// Following returns up to n objects that hold the shard's next blocks, in order, for reading ahead.
	// It may be nil. Read calls it at most once, before it returns.
	Following interface{ Objects(n int) []Ref } // not a function, so that the released Query stays comparable

	// Arena, unless it is nil, limits the life of the blocks to its own, so that their memory can be reused.
	Arena *borrow.Arena
}

// ObjectsFunc adapts a function for Query.Following.
type ObjectsFunc func(n int) []Ref

// Objects calls f.
func (f ObjectsFunc) Objects(n int) []Ref { return f(n) }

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
//
// If a read continues an earlier one, Read also starts to download what follows it.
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
	s, ahead := c.plan(object, q, span{x, ref, from, from + q.needed(x.chunks[from:end], c.cache.maxSpan())}, end)
	var res Result
	entries, err := c.fetch(ctx, s, ahead)
	if err == nil {
		if pages := entries; q.Arena != nil {
			q.Arena.Share(int(s.bytes()), func() { c.giveBack(pages) })
		}
		c.readAhead(q, s, ahead)
		res, entries, err = q.await(ctx, s, entries)
	}
	res.More = err == nil && (res.More || s.to < end)
	switch seq, left := ahead.sequence, ctx.Err() != nil; {
	case seq == nil || left && seq.key.sweep: // a sweep outlasts a reader that leaves
	case err == nil && !left:
		c.advance(seq, ref, q, res, entries)
	default:
		c.mu.Lock()
		defer c.mu.Unlock()
		c.end(seq)
	}
	return res, err
}

// await waits for the entries of the chunks s, and returns their matching blocks. If it stops at
// q's limits, it also returns the entries that it has not finished.
func (q Query) await(ctx context.Context, s span, entries []*entry) (res Result, unfinished []*entry, err error) {
	res.Before = s.chunks[s.from].before
	for i := s.from; i < s.to; i++ {
		if len(entries) > 1 && entries[1].key.part == i {
			entries = entries[1:]
		}
		e := entries[0]
		if err := e.wait(ctx); err != nil {
			if len(res.Blocks) == 0 {
				return Result{}, nil, err
			}
			res.More = true
			break
		}
		blocks := e.page.chunk(i - e.key.part)
		if i == s.from { // the other chunks have about as many blocks
			res.Blocks = make([]stream.Block, 0, min((s.to-s.from)*len(blocks), max(q.MaxRecords, 1)))
		}
		if q.collect(&res, blocks) {
			break
		}
	}
	if q.MaxRecords > 0 && q.MaxBytes > 0 {
		return res, nil, nil
	}
	return res, entries, nil // the caller may use only a part of the last block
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
