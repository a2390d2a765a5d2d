// Package tailcache holds the newest blocks of all shards of a node in memory,
// up to a number of bytes, so that readers at the tail do not touch the store.
//
// Entries go in as they are applied and out in the same order, whole: their
// blocks share one buffer, and only when all are gone is the memory free. What
// a reader holds on to is its own affair.
//
// Most replicas are followers that nobody reads from. A group that has taken in as much as the whole
// cache holds since anybody read it or waited for it keeps its newest few entries only, for whoever
// comes, and leaves the room to the others.
//
// It is not a cache of what was read: nothing is put in by reading, but for the
// decrypted and expanded forms of its blocks. It is safe for concurrent use.
package tailcache

import (
	"sort"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/stream"
)

// Item is one block of an entry.
type Item struct {
	Shard  stream.ShardID
	Block  stream.Block
	Before stream.Position // the shard's last position before the block: between the two is nothing

	entry *held
}

// Pack is blocks of an entry that are stored together. The cache does nothing for each of
// them: who reads one knows its position.
type Pack struct {
	First, Last stream.Position
	stream.Pack

	entry *held

	// The decrypted and the expanded forms of blocks, by shard index. Cache.mu guards the maps.
	opened   map[uint32]stream.Block
	expanded map[uint32]*expansion
}

// Entry is the blocks of one log entry, in the order of their positions. Bytes is what they keep in
// memory; 0 means as much as the blocks are long.
type Entry struct {
	Items []Item
	Packs []Pack
	Bytes int64
}

// itemBytes is what the cache itself keeps for a block, about.
const itemBytes = 160

// Stats are the counters of a cache.
type Stats struct {
	Bytes, Entries int64
	Hits, Misses   uint64
}

// Cache is a tail cache. Make one with New.
type Cache struct {
	hits, misses atomic.Uint64

	mu     sync.Mutex
	max    int64
	used   int64
	added  uint64 // entries ever
	tails  map[id]*tail
	groups map[uint32]*share
}

// share is what the cache has of one group.
type share struct {
	group   uint32
	entries queue[*held]
	packs   queue[*Pack] // by position
	used    int64
	unread  int64 // bytes that were added since it was last read
}

// unreadShare is the part of the cache that a group keeps which is not read.
const unreadShare = 16

type id struct {
	group uint32
	shard stream.ShardID
}

type held struct {
	share  *share
	number uint64 // among all that were added
	bytes  int64
	items  []Item
	packs  int
}

// tail is the newest blocks of one shard, without a gap between them.
type tail struct {
	blocks queue[*Item]
	last   stream.Position // of the newest
}

// New makes a cache that keeps at most maxBytes, and always the newest entry.
func New(maxBytes int64) *Cache {
	return &Cache{max: maxBytes, tails: map[id]*tail{}, groups: map[uint32]*share{}}
}

// Resize changes how much the cache keeps, and evicts what exceeds that.
func (c *Cache) Resize(maxBytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.max = maxBytes
	c.shrink()
}

// Add puts entries of a group in, oldest first. The items are the cache's from
// then on.
func (c *Cache) Add(group uint32, entries []Entry) { c.add(group, entries, true) }

// AddUnread is Add for a group in which nobody has shown interest since the last entries.
func (c *Cache) AddUnread(group uint32, entries []Entry) { c.add(group, entries, false) }

func (c *Cache) add(group uint32, entries []Entry, read bool) {
	if len(entries) == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.groups[group]
	if s == nil {
		s = &share{group: group}
		c.groups[group] = s
	}
	for _, e := range entries {
		c.added++
		h := &held{share: s, number: c.added, bytes: e.Bytes, items: e.Items, packs: len(e.Packs)}
		for i := range e.Items {
			it := &e.Items[i]
			it.entry = h
			if e.Bytes == 0 {
				h.bytes += int64(len(it.Block.Encoded()))
			}
			h.bytes += itemBytes
			c.append(id{group, it.Shard}, it)
		}
		for i := range e.Packs {
			if e.Bytes == 0 {
				h.bytes += int64(e.Packs[i].Size())
			}
			h.bytes += itemBytes
			e.Packs[i].entry = h
			s.packs.push(&e.Packs[i])
		}
		s.entries.push(h)
		s.used, s.unread, c.used = s.used+h.bytes, s.unread+h.bytes, c.used+h.bytes
	}
	if read {
		s.unread = 0
	}
	for s.unread > c.max && s.used > c.max/unreadShare && s.entries.len() > 1 {
		c.evict(s)
	}
	c.shrink()
}

// Pack returns the pack of a group that holds a position.
func (c *Cache) Pack(group uint32, p stream.Position) (_ stream.Pack, hit bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	pack := c.findPack(group, p)
	if c.count(pack != nil); pack == nil {
		return stream.Pack{}, false
	}
	return pack.Pack, true
}

// Block returns a shard's block in the pack that holds position p. The block is decrypted if a reader
// has passed it to Opened, and expanded only if it depends on a dictionary. An error means that the cached pack is corrupt or has no
// such block.
func (c *Cache) Block(group uint32, p stream.Position, shard uint32) (block stream.Block, hit bool, err error) {
	var opened bool
	c.mu.Lock()
	pack := c.findPack(group, p)
	if hit = pack != nil; hit {
		block, opened = pack.opened[shard]
	}
	c.mu.Unlock()
	if c.count(hit); !hit || opened {
		return block, hit, nil
	}
	if block, err = pack.block(shard); err == nil {
		block, err = packdict.Resolve(block, pack.Encoded())
	}
	return block, true, err
}

func (p *Pack) block(shard uint32) (stream.Block, error) {
	i, ok := p.Find(shard)
	if !ok {
		return stream.Block{}, stream.Errorf(stream.CodeCorrupt, "the pack has no block of %s", stream.ShardName(shard))
	}
	return p.KeptBlock(i)
}

func (c *Cache) findPack(group uint32, p stream.Position) *Pack {
	s := c.groups[group]
	if s == nil || s.packs.len() == 0 || p < s.packs.at(0).First {
		return nil
	}
	q := &s.packs
	i := sort.Search(q.len(), func(i int) bool { return q.at(i).Last >= p })
	if i == q.len() || q.at(i).First > p {
		return nil
	}
	return q.at(i)
}

func (c *Cache) count(hit bool) {
	if hit {
		c.hits.Add(1)
	} else {
		c.misses.Add(1)
	}
}

func (c *Cache) shrink() {
	for c.used > c.max {
		var oldest *held
		for _, s := range c.groups {
			if s.entries.len() > 0 && (oldest == nil || s.entries.at(0).number < oldest.number) {
				oldest = s.entries.at(0)
			}
		}
		if oldest.number == c.added {
			return
		}
		c.evict(oldest.share)
	}
}

// Opened puts the decrypted form of a sealed block in its place, so that later readers need not decrypt
// it. It counts beside the stored form, whose memory is freed with its entry.
func (c *Cache) Opened(group uint32, shard stream.ShardID, opened stream.Block) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var entry *held
	size := int64(len(opened.Encoded()))
	if pack := c.findPack(group, opened.Header().First); pack != nil {
		entry, size = pack.keepOpened(shard.Index, opened), size+itemBytes
	} else if t := c.tails[id{group, shard}]; t != nil {
		entry = t.keepOpened(opened)
	}
	if entry != nil {
		c.grow(entry, size)
	}
}

// grow counts more memory for an entry that is in the cache.
func (c *Cache) grow(entry *held, bytes int64) {
	entry.bytes += bytes
	entry.share.used += bytes
	c.used += bytes
	c.shrink()
}

// keepOpened returns the entry that now holds the opened block, or nil if it was not needed.
func (p *Pack) keepOpened(shard uint32, opened stream.Block) *held {
	if _, ok := p.opened[shard]; ok {
		return nil
	}
	if stored, err := p.block(shard); err != nil || stored.Header() != opened.Header() || !stored.Sealed() {
		return nil
	}
	if p.opened == nil {
		p.opened = map[uint32]stream.Block{}
	}
	p.opened[shard] = opened
	return p.entry
}

// keepOpened is like Pack.keepOpened, for a block with its own row.
func (t *tail) keepOpened(opened stream.Block) *held {
	h := opened.Header()
	i := sort.Search(t.blocks.len(), func(i int) bool { return t.blocks.at(i).Block.Header().First >= h.First })
	if i == t.blocks.len() || t.blocks.at(i).Block.Header() != h || !t.blocks.at(i).Block.Sealed() {
		return nil
	}
	it := t.blocks.at(i)
	it.Block = opened
	return it.entry
}

func (c *Cache) append(k id, it *Item) {
	t := c.tails[k]
	if t == nil {
		t = &tail{}
		c.tails[k] = t
	}
	if t.last != it.Before && t.blocks.len() > 0 {
		t.blocks = queue[*Item]{} // something is missing between
	}
	t.blocks.push(it)
	t.last = it.Block.Last()
}

// evict lets the oldest entry of a group go.
func (c *Cache) evict(s *share) {
	h := s.entries.pop()
	s.used, c.used = s.used-h.bytes, c.used-h.bytes
	for range h.packs {
		s.packs.pop()
	}
	for i := range h.items {
		it := &h.items[i]
		k := id{s.group, it.Shard}
		t := c.tails[k]
		if t == nil {
			continue
		}
		if t.blocks.len() > 0 && t.blocks.at(0) == it {
			t.blocks.pop()
		}
		if t.blocks.len() == 0 {
			delete(c.tails, k)
		}
	}
}

// Read returns blocks of the shard that hold records from position from on, up
// to position last, and that arrived at or after floorMs, about maxRecords and
// maxBytes of them but at least one block if there is one. hit is false if the
// cache does not reach back to from. Blocks in packs are not among them, and may follow.
func (c *Cache) Read(group uint32, shard stream.ShardID, from, last stream.Position, floorMs int64, maxRecords, maxBytes int) (blocks []stream.Block, hit bool) {
	defer func() { c.count(hit) }()
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.tails[id{group, shard}]
	if t == nil || from <= t.blocks.at(0).Before {
		return nil, false
	}
	q := &t.blocks
	i := sort.Search(q.len(), func(i int) bool {
		b := q.at(i).Block
		return b.Last() >= from && b.Header().ArrivedMs >= floorMs
	})
	for ; i < q.len() && maxRecords > 0 && maxBytes > 0; i++ {
		b := q.at(i).Block
		h := b.Header()
		if h.First > last {
			break
		}
		blocks = append(blocks, b)
		maxRecords -= int(h.Count)
		if h.First < from {
			maxRecords += int(from - h.First)
		}
		maxBytes -= int(h.Bytes)
	}
	return blocks, true
}

// DropShard forgets the blocks of a shard. Their memory goes with their entries.
func (c *Cache) DropShard(group uint32, shard stream.ShardID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.tails, id{group, shard})
}

// DropGroup forgets the blocks of a group.
func (c *Cache) DropGroup(group uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for k := range c.tails {
		if k.group == group {
			delete(c.tails, k)
		}
	}
	if s := c.groups[group]; s != nil {
		c.used -= s.used
		delete(c.groups, group)
	}
}

// Stats tells the cache's counters.
func (c *Cache) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := Stats{Bytes: c.used, Hits: c.hits.Load(), Misses: c.misses.Load()}
	for _, s := range c.groups {
		all.Entries += int64(s.entries.len())
	}
	return all
}
