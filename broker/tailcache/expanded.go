package tailcache

import (
	"sync"

	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

// expansion is the expanded form of a block. A new block wakes all its readers at once, so the first one
// holds mu while it expands the block, and the others wait for the result.
type expansion struct {
	header stream.BlockHeader

	mu    sync.Mutex
	block stream.Block // zero until an expansion has succeeded
}

// Expand returns the expanded form of a compressed block, which must be decrypted. The block is expanded
// once for all readers, and counts beside the stored form. If the cache does not hold the block, Expand
// does nothing and hit is false.
func (c *Cache) Expand(group uint32, shard stream.ShardID, block stream.Block) (_ stream.Block, hit bool, err error) {
	pack, x := c.findExpansion(group, shard.Index, block.Header())
	if x == nil {
		return stream.Block{}, false, nil
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.block.Encoded() != nil {
		return x.block, true, nil
	}
	if x.block, err = block.Expand(frames.Expand); err != nil {
		return stream.Block{}, true, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.findPack(group, x.header.First) == pack { // it may have been evicted meanwhile
		c.grow(pack.entry, int64(len(x.block.Encoded()))+itemBytes)
	}
	return x.block, true, nil
}

// findExpansion returns the place for the expanded form of a block, or nil if the cache does not hold
// the block.
func (c *Cache) findExpansion(group, shard uint32, h stream.BlockHeader) (*Pack, *expansion) {
	c.mu.Lock()
	defer c.mu.Unlock()
	pack := c.findPack(group, h.First)
	if pack == nil {
		return nil, nil
	}
	x := pack.expanded[shard]
	if x == nil {
		stored, err := pack.block(shard)
		if err != nil {
			return nil, nil
		}
		if pack.expanded == nil {
			pack.expanded = map[uint32]*expansion{}
		}
		x = &expansion{header: stored.Header()}
		pack.expanded[shard] = x
	}
	if x.header != h {
		return nil, nil
	}
	return pack, x
}
