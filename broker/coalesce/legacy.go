package coalesce

import (
	"maps"
	"math"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// This file writes the layouts of format versions 1 to 4: a row per block or, for busy streams,
// packs of up to 16 KiB. A leader needs them only until its cluster is finalized at version 5.

// legacy is the state that chooses between those layouts.
type legacy struct {
	crowds   map[stream.StreamID]crowd
	placedMs int64 // stamp of the last entry of records
}

// chooseLayout leaves the old layouts for good once the cluster allows it. A new leader may learn
// that from its group's log before its copy of the metadata says so.
func (c *Coalescer) chooseLayout() {
	if c.legacy != nil && (c.tip.Indexed() || c.cfg.Version5 != nil && c.cfg.Version5()) {
		c.legacy = nil
	}
}

// legacyClass returns the segment class for the blocks that an entry has of one stream.
func (c *Coalescer) legacyClass(blocks []block, stamp int64) uint8 {
	c.legacy.placedMs = stamp
	if c.packs(blocks, stamp) {
		return shardlog.Packed(blocks[0].class)
	}
	return blocks[0].class
}

// expectsPack reports whether a stream's next block will probably go into a pack.
func (l *legacy) expectsPack(id stream.StreamID, class uint8) bool {
	return shardlog.Packed(class) != class && l.crowds[id].untilMs > l.placedMs
}

func legacyRow(blocks []block) row {
	if blocks[0].packed {
		return firstPack(blocks, packBytes)
	}
	return row{blocks: 1, bytes: blocks[0].size}
}

// Packing has no effect from format version 5 on.
//
// Before that, it says when the blocks of a stream go into packs. They are cheaper to write so, and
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

// count returns how much the blocks that an entry has of one stream count towards Enough.
func (p Packing) count(blocks []block) int {
	if len(blocks) >= p.Many {
		return len(blocks)
	}
	size := 0
	for i := range blocks {
		size += blocks[i].size
	}
	// Nodes of the first release decrypt a packed block once for every reader.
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

// packs reports whether the blocks that an entry has of one stream go into packs.
func (c *Coalescer) packs(blocks []block, stamp int64) bool {
	id := blocks[0].shard.Stream
	x, known := c.legacy.crowds[id]
	count := c.cfg.Packing.count(blocks)
	if count == 0 || !c.knowsVersion2() {
		return x.untilMs > stamp
	}
	if !known {
		maps.DeleteFunc(c.legacy.crowds, func(_ stream.StreamID, x crowd) bool { return max(x.sinceMs+countedForMs, x.untilMs) <= stamp })
	}
	if x.sinceMs+countedForMs <= stamp {
		x.blocks, x.sinceMs = 0, stamp
	}
	if x.blocks += count; x.blocks >= c.cfg.Packing.Enough {
		x.blocks, x.sinceMs, x.untilMs = 0, stamp, stamp+packedForMs
	}
	c.legacy.crowds[id] = x
	return x.untilMs > stamp
}

func (c *Coalescer) knowsVersion2() bool { return c.cfg.Version2 != nil && c.cfg.Version2() }

// packBytes is what a pack holds, unless it is one block. Who reads one block reads its pack,
// and the store reads no less than this anyway.
const packBytes = 16 << 10
