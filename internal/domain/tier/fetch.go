package tier

import (
	"context"
	"unsafe"

	"github.com/runnel-io/runnel/stream"
)

// Downloads for the cache run in their own goroutines under the Client's context, because other
// readers may be waiting for one when the reader that started it gives up.

// maxDownloads limits the concurrent requests of Read.
const maxDownloads = 32

// weight returns the share of Client.downloads that a download takes if readers wait for that many bytes.
func (c *Client) weight(bytes int64) int64 {
	all := c.cache.capacity / 2
	return max(all/maxDownloads, min(bytes, all))
}

// obtain returns a cached or pending entry. If there is none, it waits for its turn to download that
// many bytes and calls begin with c.mu held. begin adds entries to the cache, the first of them for key,
// and returns them with the function that downloads them.
func (c *Client) obtain(ctx context.Context, key cacheKey, bytes int64, begin func() ([]*entry, func())) (entries []*entry, hit bool, err error) {
	c.mu.Lock()
	e := c.cache.get(key)
	c.mu.Unlock()
	if e != nil {
		return []*entry{e}, true, nil
	}
	weight := c.weight(bytes)
	if err := c.downloads.Acquire(ctx, weight); err != nil {
		return nil, false, readError(key.ref.Name, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.cache.get(key); e != nil {
		c.downloads.Release(weight)
		return []*entry{e}, true, nil
	}
	entries, load := begin()
	c.start(weight, load)
	return entries, false, nil
}

func (c *Client) start(weight int64, load func()) {
	go func() {
		defer c.downloads.Release(weight)
		load()
	}()
}

func (c *Client) finish(e *entry, bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cache.finish(e, bytes)
}

func (e *entry) wait(ctx context.Context) error {
	select {
	case <-e.loaded:
		return e.err
	case <-ctx.Done():
		return readError(e.key.ref.Name, ctx.Err())
	}
}

// index returns the loaded entry of an object's index.
func (c *Client) index(ctx context.Context, ref Ref) (*entry, error) {
	key, bytes := cacheKey{ref, indexPart}, 2*int64(ref.IndexBytes) // encoded and decoded
	entries, _, err := c.obtain(ctx, key, bytes, func() ([]*entry, func()) {
		e := c.cache.begin(key, bytes, false)
		return []*entry{e}, func() {
			e.index, e.err = readIndex(c.ctx, c, ref)
			c.finish(e, int64(ref.IndexBytes/entryBytes)*int64(unsafe.Sizeof(chunk{})))
		}
	})
	if err != nil {
		return nil, err
	}
	return entries[0], entries[0].wait(ctx)
}

// A span is a range of an object's chunks: a reader needs those in [from, to), and those in
// [behind, ahead) are likely to be needed soon.
type span struct {
	ref                     Ref
	chunks                  []chunk // of the whole object
	behind, from, to, ahead int
}

// fetch returns the entries of the chunks that s needs. They may still be loading.
func (c *Client) fetch(ctx context.Context, s span) ([]*entry, error) {
	needed, hits := make([]*entry, 0, s.to-s.from), 0
	for s.from < s.to {
		bytes := s.chunks[s.to-1].end() - s.chunks[s.from].offset
		entries, hit, err := c.obtain(ctx, cacheKey{s.ref, s.from}, bytes, func() ([]*entry, func()) { return c.beginChunks(s) })
		if err != nil {
			return nil, err
		}
		if hit {
			hits++
		}
		entries = entries[:min(len(entries), s.to-s.from)]
		needed, s.from = append(needed, entries...), s.from+len(entries)
	}
	c.count(func(s *Stats) {
		s.CacheHits += uint64(hits)
		s.CacheMisses += uint64(len(needed) - hits)
	})
	if hits == len(needed) {
		c.readAhead(s)
	}
	return needed, nil
}

// readAhead starts the next download once a reader is within half a window of needing it.
func (c *Client) readAhead(s span) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cache.aheadBytes() < c.cache.window {
		return // a short request would cost more than it saves
	}
	for s.from = s.to; s.from < s.ahead && s.chunks[s.from].end()-s.chunks[s.to].offset <= c.cache.window/2; s.from++ {
		if c.cache.entries[cacheKey{s.ref, s.from}] != nil {
			continue
		}
		if weight := c.weight(0); c.downloads.TryAcquire(weight) {
			_, load := c.beginChunks(s)
			c.start(weight, load)
		}
		return
	}
}

// requestStart returns the chunk at which a request for s begins, at most room bytes before s.from.
// Shards are read only roughly in order, and a gap before s.from would take several short requests.
func (c *Client) requestStart(s span, room int64) int {
	first := s.from
	for ; first > s.behind && c.cache.entries[cacheKey{s.ref, first - 1}] == nil; first-- {
		if room -= int64(s.chunks[first-1].bytes) + entryOverhead; room < 0 {
			break
		}
	}
	return first
}

// beginChunks adds the entries for one request, which ends at the first chunk that is cached or
// beyond the window. It returns those from s.from on. c.mu must be held.
func (c *Client) beginChunks(s span) (_ []*entry, load func()) {
	var entries []*entry
	room := c.cache.aheadBytes()
	first := c.requestStart(s, room/2)
	for i := first; i < s.ahead && c.cache.entries[cacheKey{s.ref, i}] == nil; i++ {
		bytes, ahead := int64(s.chunks[i].bytes), i < s.from || i >= s.to
		if ahead {
			if room -= bytes + entryOverhead; room < 0 && i > s.from {
				break
			}
		}
		entries = append(entries, c.cache.begin(cacheKey{s.ref, i}, bytes, ahead))
	}
	return entries[s.from-first:], func() { c.loadChunks(s.ref.Name, s.chunks[first:][:len(entries)], entries) }
}

// loadChunks downloads adjacent chunks and publishes each as it arrives. Each has its own buffer, so
// that evicting it frees memory. A corrupt chunk does not fail its neighbours.
func (c *Client) loadChunks(name string, chunks []chunk, entries []*entry) {
	d := download{store: c, name: name, offset: chunks[0].offset, end: chunks[len(chunks)-1].end()}
	defer d.close()
	var (
		failed error
		data   []byte
		blocks int // in the previous chunk, as an estimate for the next
	)
	for i, e := range entries {
		if failed == nil {
			data = make([]byte, chunks[i].bytes)
			failed = d.read(c.ctx, data)
		}
		if e.err = failed; failed == nil {
			if e.blocks, e.err = chunks[i].parse(make([]stream.Block, 0, blocks), data); e.err != nil {
				e.err = corrupt(name, e.err)
			}
			blocks = len(e.blocks)
		}
		c.finish(e, int64(len(data))+int64(cap(e.blocks))*int64(unsafe.Sizeof(stream.Block{})))
	}
}
