package tier

import (
	"context"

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
	key, bytes := cacheKey{ref, indexPart}, int64(ref.IndexBytes)*5/2 // encoded and decoded
	entries, _, err := c.obtain(ctx, key, bytes, func() ([]*entry, func()) {
		e := c.cache.begin(key, bytes, false)
		return []*entry{e}, func() {
			var held int64
			if e.index, e.err = readIndex(c.ctx, c, ref); e.err == nil {
				held = sliceBytes(e.index.chunks) + sliceBytes(e.index.compressed)
			}
			c.finish(e, held)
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
	*index

	ref                     Ref
	behind, from, to, ahead int
}

// fetch returns the entries of the pages that s needs. They may still be loading.
func (c *Client) fetch(ctx context.Context, s span) ([]*entry, error) {
	// Widen s to whole pages. The functions below rely on that.
	s.from, s.to = s.pageOf(s.from).from, s.pageOf(s.to-1).to
	needed, hits := make([]*entry, 0, s.to-s.from), 0
	for s.from < s.to {
		bytes := s.chunks[s.to-1].end() - s.chunks[s.from].offset + s.pageOf(s.from).bufferBytes()
		entries, hit, err := c.obtain(ctx, cacheKey{s.ref, s.from}, bytes, func() ([]*entry, func()) { return c.beginPages(s) })
		if err != nil {
			return nil, err
		}
		if hit {
			hits++
		}
		for i := 0; i < len(entries) && s.from < s.to; i++ {
			needed, s.from = append(needed, entries[i]), s.pageOf(s.from).to
		}
	}
	c.count(func(s *Stats) {
		s.CacheHits += uint64(hits)
		s.CacheMisses += uint64(len(needed) - hits)
	})
	if hits == len(needed) {
		s.from = needed[0].key.part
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
	// A window can hold thousands of small pages, so only a read that crosses a step searches it.
	if step := c.cache.window/32 + 1; s.chunks[s.from].offset/step == s.chunks[s.to-1].end()/step {
		return
	}
	for s.from = s.to; s.from < s.ahead; {
		next := s.pageOf(s.from).to
		if s.chunks[next-1].end()-s.chunks[s.to].offset > c.cache.window/2 {
			return
		}
		if c.cache.entries[cacheKey{s.ref, s.from}] != nil {
			s.from = next
			continue
		}
		if weight := c.weight(0); c.downloads.TryAcquire(weight) {
			_, load := c.beginPages(s)
			c.start(weight, load)
		}
		return
	}
}

// requestStart returns the chunk at which a request for s begins, at most room bytes before s.from.
// Shards are read only roughly in order, and a gap before s.from would take several short requests.
func (c *Client) requestStart(s span, room int64) int {
	first := s.from
	for first > s.behind {
		p := s.pageOf(first - 1)
		if room -= int64(p.bytes) + entryOverhead; room < 0 || c.cache.entries[cacheKey{s.ref, p.from}] != nil {
			break
		}
		first = p.from
	}
	return first
}

// beginPages adds the entries for one request, which ends at the first page that is cached or
// beyond the window. It returns those from s.from on. c.mu must be held.
func (c *Client) beginPages(s span) (_ []*entry, load func()) {
	var (
		entries     []*entry
		behind      int // how many of them precede s.from
		bufferBytes int64
	)
	room := c.cache.aheadBytes()
	for i := c.requestStart(s, room/2); i < s.ahead && c.cache.entries[cacheKey{s.ref, i}] == nil; {
		p, ahead := s.pageOf(i), i < s.from || i >= s.to
		// The pages share one buffer for their compressed bytes. Each is charged what it adds to that.
		bytes := int64(p.bytes) + max(0, p.bufferBytes()-bufferBytes)
		if ahead {
			if room -= bytes + entryOverhead; room < 0 && i > s.from {
				break
			}
		}
		if i < s.from {
			behind++
		}
		entries = append(entries, c.cache.begin(cacheKey{s.ref, i}, bytes, ahead))
		i, bufferBytes = p.to, max(bufferBytes, p.bufferBytes())
	}
	return entries[behind:], func() { c.loadPages(s.ref.Name, s.index, entries) }
}

// loadPages downloads adjacent pages and publishes each as it arrives. Each has its own memory, so
// that evicting it frees that. A corrupt page does not fail its neighbours.
func (c *Client) loadPages(name string, x *index, entries []*entry) {
	first, last := x.pageOf(entries[0].key.part), x.pageOf(entries[len(entries)-1].key.part)
	d := download{store: c, name: name, offset: first.offset, end: last.end()}
	defer d.close()
	var (
		failed         error
		stored, buffer []byte
		blocks         int // in the previous page, as an estimate for the next
	)
	for _, e := range entries {
		p := x.pageOf(e.key.part)
		if failed == nil {
			e.page.blocks = make([]stream.Block, 0, blocks+blocks/8)
			stored = e.page.prepare(p, &buffer)
			failed = d.read(c.ctx, stored)
		}
		if e.err = failed; failed == nil {
			if err := e.page.parse(x, p, stored); err != nil {
				e.err = corrupt(name, err)
			}
			blocks = len(e.page.blocks)
		}
		c.finish(e, e.page.memoryBytes())
	}
}
