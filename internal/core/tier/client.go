package tier

import (
	"cmp"
	"context"
	"io"
	"iter"
	"sync"

	"golang.org/x/sync/semaphore"
)

// Client is a node's access to tiered storage. It is a Store that counts its requests, and it reads
// shards through a cache. It is safe for concurrent use.
//
// A nil Client stands for a node without tiered storage: Read and OpenRange return an error that
// says so, Stats and Close do nothing, and the other methods must not be called.
type Client struct {
	store     Store
	ctx       context.Context // of the cache's downloads
	cancel    context.CancelFunc
	downloads *semaphore.Weighted

	mu          sync.Mutex
	cache       *cache
	sequences   map[sequenceKey][]*sequence
	aheadWeight int64 // the part of downloads that requests for reading ahead hold

	statsMu sync.Mutex
	stats   Stats
}

// NewClient returns a Client whose cache and downloads hold about memoryBytes; 0 selects 32 MiB.
func NewClient(store Store, memoryBytes int64) *Client {
	c := &Client{store: store, cache: newCache(cmp.Or(memoryBytes, 32<<20)), sequences: map[sequenceKey][]*sequence{}}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.downloads = semaphore.NewWeighted(c.downloadLimit())
	return c
}

// Close cancels the downloads of Read. It does not wait, because a read of a hung file system never ends.
func (c *Client) Close() {
	if c != nil {
		c.cancel()
	}
}

// Requests counts the calls of one Store method.
type Requests struct{ Total, Failed uint64 }

// Stats counts what a Client has done since it was created.
type Stats struct {
	Puts, Gets, Lists, Removes Requests
	ReadBytes, WrittenBytes    uint64

	// Missing and Corrupt count the failures of Read. LastDamaged is the object of the latest one.
	Missing, Corrupt uint64
	LastDamaged      string

	CacheHits, CacheMisses uint64 // in pages
	CacheBytes             int64  // held now
}

// Stats returns the current counts.
func (c *Client) Stats() (s Stats) {
	if c != nil {
		c.count(func(now *Stats) { s = *now })
		c.mu.Lock()
		defer c.mu.Unlock()
		s.CacheBytes = c.cache.bytes
	}
	return s
}

func (c *Client) count(update func(*Stats)) {
	c.statsMu.Lock()
	defer c.statsMu.Unlock()
	update(&c.stats)
}

// add counts a request. One that the caller cancelled is not a failure of the store.
func (r *Requests) add(ctx context.Context, err error) {
	r.Total++
	if err != nil && context.Cause(ctx) != context.Canceled {
		r.Failed++
	}
}

// Put implements Store.
func (c *Client) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	var w countingWriter
	err := c.store.Put(ctx, name, func(out io.Writer) error {
		w.out = out
		return write(&w)
	})
	c.count(func(s *Stats) {
		if s.Puts.add(ctx, err); err == nil {
			s.WrittenBytes += w.bytes
		}
	})
	return err
}

// OpenRange implements Store. It bypasses the cache and verifies nothing.
func (c *Client) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if c == nil {
		return nil, errNoStore(name)
	}
	body, err := c.store.OpenRange(ctx, name, offset, length)
	if err != nil {
		c.count(func(s *Stats) { s.Gets.add(ctx, err) })
		return nil, err
	}
	return &countingBody{body: body, ctx: ctx, client: c}, nil
}

// List implements Store.
func (c *Client) List(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		var last error
		for name, err := range c.store.List(ctx, prefix) {
			if last = err; !yield(name, err) {
				break
			}
		}
		c.count(func(s *Stats) { s.Lists.add(ctx, last) })
	}
}

// Remove implements Store.
func (c *Client) Remove(ctx context.Context, name string) error {
	err := c.store.Remove(ctx, name)
	c.count(func(s *Stats) { s.Removes.add(ctx, err) })
	return err
}

type countingWriter struct {
	out   io.Writer
	bytes uint64
}

func (w *countingWriter) Write(p []byte) (int, error) {
	n, err := w.out.Write(p)
	w.bytes += uint64(n)
	return n, err
}

// countingBody counts its request when it is closed.
type countingBody struct {
	body   io.ReadCloser
	ctx    context.Context
	client *Client
	bytes  uint64
	err    error
}

func (b *countingBody) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	if b.bytes += uint64(n); err != io.EOF {
		b.err = err
	}
	return n, err
}

func (b *countingBody) Close() error {
	b.client.count(func(s *Stats) {
		s.Gets.add(b.ctx, b.err)
		s.ReadBytes += b.bytes
	})
	return b.body.Close()
}
