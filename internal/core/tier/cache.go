package tier

import "github.com/runnel-io/runnel/internal/core/borrow"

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
// entry that has been evicted, so a page's memory is reused only once all its readers have returned it.
type entry struct {
	key cacheKey

	// These fields are constant once loaded is closed.
	loaded chan struct{}
	index  *index
	page   contents
	err    error

	// The rest is guarded by Client.mu.
	bytes        int64
	request      *request // nil once it is loaded and not unread
	unread       bool     // it was read ahead, and no reader has asked for it
	wanted       bool     // a page that the last read has not finished
	readers      int      // that have got it and not returned it; one that may keep its blocks never does
	evicted      bool
	ring         *ring // nil while it is being downloaded
	older, newer *entry
	visits       *visits // of a loaded index
}

func (e *entry) loading() bool { return e.ring == nil }

// A ring lists loaded entries in the order of their eviction.
type ring struct {
	head  entry // head.newer is the oldest entry, and head.older the newest
	bytes int64
}

func (r *ring) init() { r.head.older, r.head.newer = &r.head, &r.head }

func (r *ring) insertAfter(older, e *entry) {
	e.ring, e.older, e.newer = r, older, older.newer
	e.older.newer, e.newer.older = e, e
	r.bytes += e.bytes
}

func (r *ring) pushNewest(e *entry) { r.insertAfter(r.head.older, e) }
func (r *ring) pushOldest(e *entry) { r.insertAfter(&r.head, e) }

func (r *ring) remove(e *entry) {
	e.older.newer, e.newer.older = e.newer, e.older
	e.ring, e.older, e.newer = nil, nil, nil
	r.bytes -= e.bytes
}

// cache holds indexes and expanded pages. Entries count from the start of their download but cannot be
// evicted before its end, so Client.downloads must keep downloads below the capacity.
//
// A replay uses most pages once, so entries that have been read are evicted before unread ones, and pass
// through the cache quickly. Those that the next read needs again, which are indexes and unfinished
// pages, get a second chance in an eighth of the cache.
//
//	download --> unread --get--> read --index or wanted--> kept
//	                              ^---------- get ----------'
type cache struct {
	capacity, bytes int64
	limit           int64 // the capacity, or less while the node is short of memory
	entries         map[cacheKey]*entry

	unread, read, kept ring

	aheadBytes int64 // of unread entries, loaded or not
	holders    int64 // the number of sequences that have unread entries
}

func newCache(capacity int64) *cache {
	c := &cache{capacity: capacity, limit: capacity, entries: map[cacheKey]*entry{}}
	c.read.init()
	c.unread.init()
	c.kept.init()
	return c
}

// maxSpan limits the size of one read.
func (c *cache) maxSpan() int64 { return min(c.capacity/8, 8<<20) }

// rangeBytes returns the size of a request that reads ahead. Smaller requests cost the node and
// the store more for each byte, and larger ones leave room for fewer at a time.
func (c *cache) rangeBytes() int64 { return min(c.maxSpan(), max(3<<20, c.capacity/maxDownloads)) }

// aheadLimit returns how much all sequences together may read ahead.
func (c *cache) aheadLimit() int64 { return c.limit / 4 * 3 }

// share returns a sequence's equal part of aheadLimit.
func (c *cache) share(s *sequence) int64 {
	if s.aheadBytes > 0 {
		return c.aheadLimit() / c.holders
	}
	return c.aheadLimit() / (c.holders + 1)
}

// aheadRoom returns how much more can be read ahead without evicting an unread entry.
func (c *cache) aheadRoom() int64 {
	return min(c.aheadLimit()-c.aheadBytes, c.limit/16*15-(c.bytes-c.read.bytes))
}

// get returns an entry for a reader, or nil.
func (c *cache) get(key cacheKey) *entry {
	e := c.entries[key]
	switch {
	case e == nil:
		return nil
	case e.loading():
		e.request.awaited = true
		c.clearUnread(e)
	default:
		c.unlink(e)
		c.read.pushNewest(e)
		e.wanted = false
	}
	e.readers++
	return e
}

// giveBack ends one reader's use of pages.
func (c *Client) giveBack(pages []*entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range pages {
		e.readers--
		e.reuseIfIdle()
	}
}

func (e *entry) reuseIfIdle() {
	if e.evicted && e.readers == 0 && e.page.pooled != nil {
		borrow.Return(e.page.pooled)
		e.page = contents{}
	}
}

// begin adds an entry whose download starts. The caller must call finish.
func (c *cache) begin(key cacheKey, bytes int64, r *request, unread bool) *entry {
	e := &entry{key: key, loaded: make(chan struct{}), request: r, unread: unread}
	c.entries[key] = e
	if unread {
		r.unread++
	} else {
		e.readers++
	}
	c.resize(e, bytes+entryOverhead)
	c.evict()
	return e
}

// finish wakes the readers of an entry, which turned out to take bytes. Errors are not cached.
func (c *cache) finish(e *entry, bytes int64) {
	c.resize(e, bytes+entryOverhead)
	switch {
	case e.err != nil || c.entries[e.key] != e:
		c.clearUnread(e)
		c.remove(e)
	case e.unread:
		c.unread.pushNewest(e)
	default:
		e.request = nil
		c.read.pushNewest(e)
	}
	c.evict()
	close(e.loaded)
}

// abandon gives up the unread entries of a request. Those that are loaded become the first to be evicted.
// The download is cancelled unless a reader has asked for a part of it.
func (c *cache) abandon(r *request) {
	for part := r.from; part < r.to && r.unread > 0; part++ {
		switch e := c.entries[cacheKey{r.ref, part}]; {
		case e == nil || e.request != r || !e.unread:
		case e.loading():
			if c.clearUnread(e); !r.awaited {
				delete(c.entries, e.key) // no reader may wait for a cancelled download
			}
		default:
			c.unlink(e)
			c.read.pushOldest(e)
		}
	}
	if !r.awaited {
		r.cancel()
	}
}

// resize must not be called for an entry that is in a ring.
func (c *cache) resize(e *entry, bytes int64) {
	if e.unread {
		c.addAhead(e.request.sequence, bytes-e.bytes)
	}
	c.bytes += bytes - e.bytes
	e.bytes = bytes
}

func (c *cache) addAhead(s *sequence, bytes int64) {
	if s.aheadBytes == 0 {
		c.holders++
	}
	c.aheadBytes += bytes
	if s.aheadBytes += bytes; s.aheadBytes == 0 {
		c.holders--
	}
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
	for c.bytes > c.limit {
		e := c.victim()
		if e == nil {
			return
		}
		again := e.ring == &c.read && (e.wanted || e.key.part == indexPart) && e.bytes <= c.limit/8
		if c.unlink(e); again {
			c.kept.pushNewest(e)
		} else {
			c.remove(e)
		}
	}
}

// victim returns the next entry to evict, or nil if all are being downloaded.
func (c *cache) victim() *entry {
	switch {
	case c.kept.bytes > c.limit/8:
		return c.kept.head.newer
	case c.read.bytes > c.limit/16:
		return c.read.head.newer
	case c.unread.bytes > 0:
		return c.unread.head.older // the newest is needed last
	case c.read.bytes > 0:
		return c.read.head.newer
	case c.kept.bytes > 0:
		return c.kept.head.newer
	}
	return nil
}

// unlink takes a loaded entry out of its ring, and ends its time as an unread entry.
func (c *cache) unlink(e *entry) {
	e.ring.remove(e)
	c.clearUnread(e)
	e.request = nil
}

func (c *cache) remove(e *entry) {
	c.bytes -= e.bytes
	if c.entries[e.key] == e {
		delete(c.entries, e.key)
	}
	e.evicted = true
	e.reuseIfIdle()
}

func (c *cache) clearUnread(e *entry) {
	if e.unread {
		e.unread = false
		e.request.unread--
		c.addAhead(e.request.sequence, -e.bytes)
	}
}
