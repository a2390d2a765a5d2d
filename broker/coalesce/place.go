package coalesce

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// place gives the blocks their positions, stamp and segments. They are in the order of their
// keys then: the stores of all replicas take them faster so.
func (c *Coalescer) place(f *flight, all []block) {
	c.sort(all)
	f.stamp = c.nextStamp(c.floor)
	var rolled uint // a bit for each class: an entry has one segment of each
	for blocks := range streamsOf(all) {
		retention := blocks[0].class
		class := shardlog.Indexed(retention)
		if c.legacy != nil {
			class = c.legacyClass(blocks, f.stamp)
		}
		if rolled&(1<<class) == 0 {
			c.roll(class, segmentAgeMs[retention], f.stamp)
			rolled |= 1 << class
		}
		for i := range blocks {
			blocks[i].class, blocks[i].packed = class, class != retention
			c.position(&blocks[i])
		}
	}
	c.compress(f, all)
	for i := range all {
		c.tip.Segment(all[i].class).Bytes += uint64(all[i].size)
		first := all[i].first
		for p := range f.piecesOf(&all[i]) {
			p.block, p.first = int32(i), first
			first += stream.Position(p.count)
		}
	}
}

// sort orders blocks by class, stream and shard.
func (c *Coalescer) sort(blocks []block) {
	if slices.ContainsFunc(blocks, func(b block) bool { return !b.together(&blocks[0]) }) {
		slices.SortFunc(blocks, func(a, b block) int {
			return cmp.Or(cmp.Compare(a.class, b.class), cmp.Compare(a.shard.Stream, b.shard.Stream))
		})
	}
	for same := range streamsOf(blocks) { // these may be hundreds: numbers are sorted faster
		c.order = c.order[:0]
		for i := range same {
			c.order = append(c.order, uint64(same[i].shard.Index)<<32|uint64(i))
		}
		c.order, c.ordering = sortByUpperHalf(c.order, c.ordering)
		c.unsorted = append(c.unsorted[:0], same...)
		for i, from := range c.order {
			same[i] = c.unsorted[uint32(from)]
		}
		clear(c.unsorted)
	}
}

func (c *Coalescer) position(b *block) {
	b.first = c.tip.Next
	c.tip.Next += stream.Position(b.count)
	if planted.On(planted.ReusePosition) && b.count > 1 {
		c.tip.Next--
	}
	c.tip.Segment(b.class).Blocks++
}

// Segments are begun anew when they are full or, so that little data expires
// too in time, when they are this old.
var segmentAgeMs = [...]int64{
	shardlog.ClassDay:  2 * 3_600_000,
	shardlog.ClassWeek: 12 * 3_600_000,
	shardlog.ClassLong: 7 * 24 * 3_600_000,
	shardlog.ClassRead: 600_000,
}

// roll begins a new segment of a class if the current one is done.
func (c *Coalescer) roll(class uint8, ageMs, stamp int64) {
	seg := c.tip.Segment(class)
	if seg.Blocks > 0 && !c.tip.Full(class) && stamp-seg.FirstArrivalMs < ageMs {
		return
	}
	id := shardlog.SegmentID{Class: class, Segment: seg.Segment + 1}
	*seg = shardlog.SegmentInfo{SegmentID: id, FirstArrivalMs: stamp}
}

// streamsOf yields the stretches of sorted blocks that have stream and class in common.
func streamsOf(blocks []block) iter.Seq[[]block] {
	return func(yield func([]block) bool) {
		for len(blocks) > 0 {
			n := 1
			for n < len(blocks) && blocks[n].together(&blocks[0]) {
				n++
			}
			if !yield(blocks[:n]) {
				return
			}
			blocks = blocks[n:]
		}
	}
}

func (b *block) together(with *block) bool {
	return b.class == with.class && b.shard.Stream == with.shard.Stream
}

// row is the blocks of an entry that are stored under one key.
type row struct {
	blocks int
	bytes  int // of its value
}

// firstRow returns the first row of blocks that have been placed.
func (c *Coalescer) firstRow(blocks []block) row {
	if c.legacy != nil {
		return legacyRow(blocks)
	}
	return firstPack(blocks, math.MaxInt)
}

// firstPack returns a pack of the leading blocks that share a stream and class. It has at most
// maxBytes, unless it is a single block.
func firstPack(blocks []block, maxBytes int) row {
	r := row{bytes: stream.PackOverhead}
	for i := range blocks {
		size := blocks[i].size + stream.PackBlockOverhead
		if i > 0 && (!blocks[i].together(&blocks[0]) || r.bytes+size > maxBytes) {
			break
		}
		r.blocks, r.bytes = r.blocks+1, r.bytes+size
	}
	return r
}

// keyOf is the key of the row that begins with a block.
func (c *Coalescer) keyOf(b *block) key.BlockKey {
	k := key.BlockKey{Group: c.cfg.Machine.Group(), Class: b.class, Segment: c.tip.Segment(b.class).Segment, Shard: b.shard, First: b.first}
	if b.packed {
		k.Shard = key.Packs(b.shard.Stream)
	}
	return k
}
