package replay

import (
	"sync/atomic"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// extentBits gives the cache 32,768 slots, which hold at most 2 MiB.
const extentBits = 15

// extentCache remembers where packs are stored, which saves each of a pack's hundreds of readers a
// seek in the store. It is direct-mapped and never invalidated. An entry is only a hint: its file may
// be gone, so it is read with ReadCached, which reports no error, and the block is verified.
type extentCache [1 << extentBits]atomic.Pointer[cachedExtent]

type cachedExtent struct {
	pack   stream.Position
	group  uint32
	extent storage.Extent
}

func (c *extentCache) slot(group uint32, pack stream.Position) *atomic.Pointer[cachedExtent] {
	const fibonacci = 0x9e3779b97f4a7c15
	return &c[(uint64(pack)+uint64(group)<<40)*fibonacci>>(64-extentBits)]
}

func (c *extentCache) get(group uint32, pack stream.Position) *storage.Extent {
	if e := c.slot(group, pack).Load(); e != nil && e.pack == pack && e.group == group {
		return &e.extent
	}
	return nil
}

func (c *extentCache) put(group uint32, pack stream.Position, extent storage.Extent) {
	c.slot(group, pack).Store(&cachedExtent{pack, group, extent})
}
