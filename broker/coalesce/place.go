package coalesce

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/planted"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// place gives the blocks their positions, stamp and segments. They are in the order of their
// keys then: the stores of all replicas take them faster so.
func (c *Coalescer) place(f *flight, all []block) {
	c.sort(all)
	f.stamp = c.nextStamp(c.floor)
	c.placedMs = f.stamp
	var rolled [len(c.tip.Current)]bool
	for blocks := range streamsOf(all) {
		retention, class := blocks[0].class, blocks[0].class
		if c.packs(blocks, f.stamp) {
			class = shardlog.Packed(retention)
		}
		if !rolled[class] {
			c.roll(class, segmentAgeMs[retention], f.stamp)
			rolled[class] = true
		}
		for i := range blocks {
			blocks[i].class, blocks[i].packed = class, class != retention
			c.position(&blocks[i])
		}
	}
	for i := range all {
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
	seg := &c.tip.Current[b.class]
	seg.Bytes += uint64(b.size)
	seg.Blocks++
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
	seg := &c.tip.Current[class]
	if seg.Blocks > 0 && !c.tip.Full(class) && stamp-seg.FirstArrivalMs < ageMs {
		return
	}
	id := shardlog.SegmentID{Class: class, Segment: seg.Segment + 1}
	*seg = shardlog.SegmentInfo{SegmentID: id, FirstArrivalMs: stamp}
}

// Packing says when the blocks of a stream go into packs. They are cheaper to write so, and
// small ones are dearer to read from disk: it is for streams where much is saved.
//
// Many small blocks save rows. Large ones have a row each anyway, but packs come in the order
// of their keys: where a flush cuts their segment, no compaction merges the halves.
type Packing struct {
	Many   int // blocks of the stream in one entry, from which on they count
	Large  int // bytes of its blocks on average, from which on they count by their size; 0: never
	Enough int // of those within countedForMs
}

// countedBytes of large blocks count as much as a small block.
const countedBytes = 2 << 10

// DefaultPacking begins where packs save about a hundredth of a core on each replica.
var DefaultPacking = PackingFrom(2000)

// PackingFrom begins at so many blocks a second, and with 0 never.
func PackingFrom(blocksPerSecond int) Packing {
	if blocksPerSecond == 0 {
		return Packing{Many: math.MaxInt}
	}
	return Packing{Many: 48, Large: packBytes / 4, Enough: blocksPerSecond * countedForMs / 1000}
}

// count tells what the blocks that an entry has of one stream count towards Enough.
func (p Packing) count(blocks []block) int {
	if len(blocks) >= p.Many {
		return len(blocks)
	}
	size := 0
	for i := range blocks {
		size += blocks[i].size
	}
	// The tail cache keeps a sealed block opened for all readers only if it is alone.
	if p.Large == 0 || size < p.Large*len(blocks) || blocks[0].seal != nil {
		return 0
	}
	return size / countedBytes
}

const (
	countedForMs = 10_000
	// packedForMs is how long blocks go into packs after there were enough: each change costs
	// every shard a run, so a pause between bursts is none.
	packedForMs = 60_000
)

// crowd is what a stream has put into entries that count.
type crowd struct {
	blocks  int
	sinceMs int64
	untilMs int64 // of packs
}

// packs tells whether the blocks that an entry has of one stream go into packs.
func (c *Coalescer) packs(blocks []block, stamp int64) bool {
	id := blocks[0].shard.Stream
	x, known := c.crowds[id]
	count := c.cfg.Packing.count(blocks)
	if count == 0 || !c.knowsVersion2() {
		return x.untilMs > stamp
	}
	if !known {
		maps.DeleteFunc(c.crowds, func(_ stream.StreamID, x crowd) bool { return max(x.sinceMs+countedForMs, x.untilMs) <= stamp })
	}
	if x.sinceMs+countedForMs <= stamp {
		x.blocks, x.sinceMs = 0, stamp
	}
	if x.blocks += count; x.blocks >= c.cfg.Packing.Enough {
		x.blocks, x.sinceMs, x.untilMs = 0, stamp, stamp+packedForMs
	}
	c.crowds[id] = x
	return x.untilMs > stamp
}

func (c *Coalescer) knowsVersion2() bool { return c.cfg.Version2 != nil && c.cfg.Version2() }

// packBytes is what a pack holds, unless it is one block. Who reads one block reads its pack,
// and the store reads no less than this anyway.
const packBytes = 16 << 10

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

// row is blocks of an entry that are stored together: one alone, or a pack.
type row struct {
	blocks int
	bytes  int // of its value
	dense  bool
}

// denseBytes is up to what average size the blocks of a pack are dense. Larger ones would gain a hundredth at
// most, and each reader would copy them.
const denseBytes = 4 << 10

// firstRow is that with which blocks begin that are placed.
func firstRow(blocks []block, mayBeDense bool) row {
	if !blocks[0].packed {
		return row{blocks: 1, bytes: blocks[0].size}
	}
	var r row
	size := 0 // of the blocks
	for i := 0; i < len(blocks) && blocks[i].together(&blocks[0]); i++ {
		n := i + 1
		size, mayBeDense = size+blocks[i].size, mayBeDense && blocks[i].seal == nil
		with := row{blocks: n, bytes: stream.PackOverhead + size + n*stream.PackBlockOverhead}
		if mayBeDense && n > 1 && size <= n*denseBytes {
			with.bytes, with.dense = stream.DenseOverhead+size+n*(stream.DenseBlockOverhead-stream.BlockOverhead), true
		}
		if n > 1 && with.bytes > packBytes {
			break
		}
		r = with
	}
	return r
}

// keyOf is the key of the row that begins with a block.
func (c *Coalescer) keyOf(b *block) key.BlockKey {
	k := key.BlockKey{Group: c.cfg.Machine.Group(), Class: b.class, Segment: c.tip.Current[b.class].Segment, Shard: b.shard, First: b.first}
	if b.packed {
		k.Shard = key.Packs(b.shard.Stream)
	}
	return k
}
