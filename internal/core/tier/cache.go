package tier

const (
	// indexPart is the part number of an object's index. A page has the number of its first chunk.
	indexPart = -1
	// entryOverhead is about what an entry, its channel and its slot in the map take.
	entryOverhead = 432
)

type cacheKey struct {
	ref  Ref
	part int
}

// An entry is a page or an index that is cached or being downloaded. A reader may keep using an
// entry that has been evicted.
type entry struct {
	key cacheKey

	// These fields are constant once loaded is closed.
	loaded chan struct{}
	index  *index
	page   contents
	err    error

	// The rest is guarded by Client.mu.
	bytes        int64
	unread       bool   // it was read ahead, and no reader has asked for it
	older, newer *entry // nil while it is being downloaded
	// For an index: the shard that was read last, and how often that has changed.
	lastShard    uint32
	shardChanges int
}

// cache is an LRU cache that also decides how far to read ahead. Entries count from the start of their
// download but cannot be evicted before its end, so downloads must be limited to the capacity:
// readers may wait for one half of it, and the other half is for reading ahead. Pages are held and
// counted expanded.
type cache struct {
	capacity, bytes int64
	limit           int64 // the capacity, or less while the node is short of memory
	entries         map[cacheKey]*entry
	ring            entry // ring.newer is the oldest entry, and ring.older the newest

	loadingBytes, unreadBytes int64
	// window is how far to read ahead. It grows while that pays off, and shrinks faster when entries
	// are evicted unread, as happens when there are more readers than the cache has room for.
	window int64
}

func newCache(capacity int64) *cache {
	c := &cache{capacity: capacity, limit: capacity, entries: map[cacheKey]*entry{}}
	c.ring.older, c.ring.newer = &c.ring, &c.ring
	c.window = c.maxSpan()
	return c
}

// maxSpan limits both the size of one read and the window.
func (c *cache) maxSpan() int64 { return min(c.capacity/8, 8<<20) }

func (c *cache) adjustWindow(by int64) { c.window = max(0, min(c.window+by, c.maxSpan())) }

// aheadBytes returns how much one more download may read ahead.
func (c *cache) aheadBytes() int64 {
	return min(c.window, c.limit/2-max(c.unreadBytes, c.loadingBytes))
}

// get returns an entry for a reader, or nil.
func (c *cache) get(key cacheKey) *entry {
	e := c.entries[key]
	if e == nil {
		return nil
	}
	if e.unread {
		c.clearUnread(e)
		c.adjustWindow(e.bytes / 16)
	}
	if e.older != nil {
		c.unlink(e)
		c.link(e)
	}
	return e
}

// begin adds an entry whose download starts. The caller must call finish.
func (c *cache) begin(key cacheKey, bytes int64, ahead bool) *entry {
	e := &entry{key: key, loaded: make(chan struct{}), unread: ahead}
	c.entries[key] = e
	c.resize(e, bytes+entryOverhead)
	c.loadingBytes += e.bytes
	if !ahead {
		c.adjustWindow(bytes / 256) // so that a closed window is eventually tried again
	}
	return e
}

// finish wakes the readers of an entry, which turned out to take bytes. Errors are not cached.
func (c *cache) finish(e *entry, bytes int64) {
	c.loadingBytes -= e.bytes
	if e.err != nil {
		c.remove(e)
	} else {
		c.link(e)
		c.resize(e, bytes+entryOverhead)
	}
	close(e.loaded)
}

func (c *cache) resize(e *entry, bytes int64) {
	if e.unread {
		c.unreadBytes += bytes - e.bytes
	}
	c.bytes += bytes - e.bytes
	e.bytes = bytes
	c.evict()
}

// LimitCache makes the cache keep at most that many bytes beside its downloads, and never more than it
// was created with. It returns what the cache holds now.
func (c *Client) LimitCache(bytes int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cache.limit = min(bytes, c.cache.capacity)
	c.cache.evict()
	return c.cache.bytes
}

func (c *cache) evict() {
	for c.bytes > c.limit && c.ring.newer != &c.ring {
		oldest := c.ring.newer
		if oldest.unread {
			c.adjustWindow(-oldest.bytes / 2)
		}
		c.unlink(oldest)
		c.remove(oldest)
	}
}

func (c *cache) remove(e *entry) {
	c.clearUnread(e)
	c.bytes -= e.bytes
	delete(c.entries, e.key)
}

func (c *cache) clearUnread(e *entry) {
	if e.unread {
		e.unread = false
		c.unreadBytes -= e.bytes
	}
}

func (c *cache) link(e *entry) {
	e.older, e.newer = c.ring.older, &c.ring
	e.older.newer, e.newer.older = e, e
}

func (c *cache) unlink(e *entry) {
	e.older.newer, e.newer.older = e.newer, e.older
	e.older, e.newer = nil, nil
}
