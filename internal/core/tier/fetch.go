package tier

import (
	"context"

	"github.com/runnel-io/runnel/stream"
)

// Downloads for the cache run in their own goroutines under the Client's context, because other
// readers may be waiting for one when the reader that started it gives up.

// maxDownloads limits the concurrent requests of Read.
const maxDownloads = 32

// A request is one download for the cache. Client.mu guards it.
type request struct {
	ref      Ref
	from, to int   // its parts are [from, to)
	weight   int64 // its share of Client.downloads
	cancel   context.CancelFunc
	awaited  bool // a reader has asked for one of its entries before that was loaded

	// These fields are set if it reads ahead.
	sequence *sequence
	consumed int64 // sequence.consumed when it began
	unread   int   // the number of its unread entries
}

// downloadLimit returns the size of Client.downloads.
func (c *Client) downloadLimit() int64 { return c.cache.capacity / 8 * 7 }

// weight returns the share of Client.downloads that a download of that many bytes takes.
func (c *Client) weight(bytes int64) int64 {
	all := c.downloadLimit()
	return max(all/maxDownloads, min(bytes, all))
}

// obtain returns a cached or pending entry. If there is none, it waits for its turn to download that
// many bytes and calls begin with c.mu held. begin starts the request and returns its entries from key on.
func (c *Client) obtain(ctx context.Context, key cacheKey, bytes int64, begin func(*request) []*entry) (entries []*entry, hit bool, err error) {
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
	return begin(&request{ref: key.ref, weight: weight, awaited: true}), false, nil
}

// start runs the download of a request that has acquired its weight. c.mu must be held.
func (c *Client) start(r *request, load func(context.Context)) {
	ctx, cancel := context.WithCancel(c.ctx)
	r.cancel = cancel
	if r.unread > 0 {
		r.sequence.add(r)
	}
	var ahead int64
	if !r.awaited {
		ahead = r.weight
	}
	c.aheadWeight += ahead
	go func() {
		load(ctx)
		cancel()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.aheadWeight -= ahead
		c.downloads.Release(r.weight)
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

// indexLoadBytes returns the size of an object's encoded and decoded index together.
func (r Ref) indexLoadBytes() int64 { return int64(r.IndexBytes) * 5 / 2 }

// index returns the loaded entry of an object's index.
func (c *Client) index(ctx context.Context, ref Ref) (*entry, error) {
	entries, _, err := c.obtain(ctx, cacheKey{ref, indexPart}, ref.indexLoadBytes(), func(r *request) []*entry {
		return []*entry{c.beginIndex(r)}
	})
	if err != nil {
		return nil, err
	}
	return entries[0], entries[0].wait(ctx)
}

// beginIndex starts a request for an index. c.mu must be held.
func (c *Client) beginIndex(r *request) *entry {
	r.from, r.to = indexPart, indexPart+1
	e := c.cache.begin(cacheKey{r.ref, indexPart}, r.ref.indexLoadBytes(), r, !r.awaited)
	c.start(r, func(ctx context.Context) {
		var held int64
		if e.index, e.err = readIndex(ctx, c, r.ref); e.err == nil {
			e.visits = &visits{read: make([]bool, len(e.index.chunks))}
			held = sliceBytes(e.index.chunks) + sliceBytes(e.index.compressed) + sliceBytes(e.visits.read)
		}
		c.finish(e, held)
	})
	return e
}

// A span is the chunks [from, to) of an object.
type span struct {
	*index

	ref      Ref
	from, to int
}

func (s span) with(from, to int) span {
	s.from, s.to = from, to
	return s
}

func (s span) bytes() int64 {
	if s.from >= s.to {
		return 0
	}
	return s.chunks[s.to-1].end() - s.chunks[s.from].offset
}

// wholePages widens s to the bounds of pages.
func (s span) wholePages() span {
	if s.from >= s.to {
		return s
	}
	return s.with(s.pageOf(s.from).from, s.pageOf(s.to-1).to)
}

// cacheBytes returns about what a page adds to the cache.
func (p page) cacheBytes() int64 { return int64(p.bytes) + entryOverhead }

// fetch returns the entries of the pages that hold s. They may still be loading.
func (c *Client) fetch(ctx context.Context, s span, ahead lookahead) ([]*entry, error) {
	s = s.wholePages()
	needed, hits := make([]*entry, 0, s.to-s.from), 0
	for s.from < s.to {
		bytes := s.bytes() + int64(s.to-s.from)*entryOverhead + s.pageOf(s.from).bufferBytes()
		entries, hit, err := c.obtain(ctx, cacheKey{s.ref, s.from}, bytes, func(r *request) []*entry {
			missing := s.with(s.from, s.from)
			for missing.to < s.to && c.cache.entries[cacheKey{s.ref, missing.to}] == nil {
				missing.to = s.pageOf(missing.to).to
			}
			return c.beginPages(r, c.widen(r, missing, ahead), missing)
		})
		if err != nil {
			return nil, err
		}
		if hit {
			hits++
		}
		needed = append(needed, entries...)
		s.from = s.pageOf(entries[len(entries)-1].key.part).to
	}
	c.count(func(s *Stats) {
		s.CacheHits += uint64(hits)
		s.CacheMisses += uint64(len(needed) - hits)
	})
	return needed, nil
}

// beginPages starts a request for the whole pages of s, none of which is in the cache. It returns the
// entries of those in needed, and marks the others as unread. c.mu must be held.
func (c *Client) beginPages(r *request, s, needed span) (awaited []*entry) {
	var (
		entries     []*entry
		bufferBytes int64
	)
	r.from, r.to = s.from, s.to
	for i := s.from; i < s.to; {
		p, unread := s.pageOf(i), i < needed.from || i >= needed.to
		// The pages share one buffer for their compressed bytes. Each is charged what it adds to that.
		e := c.cache.begin(cacheKey{s.ref, i}, int64(p.bytes)+max(0, p.bufferBytes()-bufferBytes), r, unread)
		if entries = append(entries, e); !unread {
			awaited = append(awaited, e)
		}
		i, bufferBytes = p.to, max(bufferBytes, p.bufferBytes())
	}
	c.start(r, func(ctx context.Context) { c.loadPages(ctx, s, entries) })
	return awaited
}

// loadPages downloads adjacent pages and publishes each once it is verified. Each has its own memory, so
// that evicting it frees that. A corrupt page does not fail its neighbours.
func (c *Client) loadPages(ctx context.Context, s span, entries []*entry) {
	d := download{store: c, name: s.ref.Name, offset: s.pageOf(s.from).offset, end: s.pageOf(s.to - 1).end()}
	defer d.close()
	var (
		failed         error
		stored, buffer []byte
		blocks         int // in the previous page, as an estimate for the next
	)
	for _, e := range entries {
		p := s.pageOf(e.key.part)
		if failed == nil {
			e.page.blocks = make([]stream.Block, 0, blocks+blocks/8)
			e.page.borrowFor(p)
			stored = e.page.prepare(p, &buffer)
			failed = d.read(ctx, stored)
		}
		if e.err = failed; failed == nil {
			if err := e.page.parse(s.index, p, stored); err != nil {
				e.err = corrupt(s.ref.Name, err)
			}
			blocks = len(e.page.blocks)
		}
		c.finish(e, e.page.memoryBytes())
	}
}
