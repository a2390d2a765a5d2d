package procpool

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/internal/host/supervise"
)

// codeCache keeps unpacked code on disk. Nothing in it is reused after a restart, so it needs no syncs.
type codeCache struct {
	dir        string
	limitBytes int64
	unpacking  *semaphore.Weighted // bounds the open zip files
	stopIdle   func() bool         // stops an idle process, if there is one, so that its code can be evicted

	mu      sync.Mutex
	entries []*code // least recently used first
	bytes   int64
}

type code struct {
	functionID, digest string
	users              int   // guarded by codeCache.mu
	bytes              int64 // guarded by codeCache.mu
	loading            *semaphore.Weighted
	dir                string // set under loading; empty until the code is unpacked
}

// acquire returns the unpacked code or layers of f, which stay until they are released.
func (c *codeCache) acquire(ctx context.Context, f *Function, digest string, load Loader) (*code, error) {
	c.mu.Lock()
	e := removeFirst(&c.entries, func(e *code) bool { return e.functionID == f.ID && e.digest == digest })
	if e == nil {
		e = &code{functionID: f.ID, digest: digest, loading: semaphore.NewWeighted(1)}
	}
	e.users++
	c.entries = append(c.entries, e)
	c.mu.Unlock()

	err := e.loading.Acquire(ctx, 1)
	if err == nil {
		if e.dir == "" {
			err = supervise.Call(ctx, func() error { return c.unpack(ctx, load, e) })
		}
		e.loading.Release(1)
	}
	if err != nil {
		c.release(e)
		c.evict(func(other *code) bool { return other == e && e.dir == "" })
		return nil, fmt.Errorf("load the code of function %s: %w", f.Name, err)
	}
	return e, nil
}

func (c *codeCache) release(e *code) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e != nil {
		e.users--
	}
}

func (c *codeCache) unpack(ctx context.Context, load Loader, e *code) error {
	if err := c.unpacking.Acquire(ctx, 1); err != nil {
		return err
	}
	defer c.unpacking.Release(1)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	files, err := load(ctx)
	if err != nil {
		return err
	}
	for !c.reserve(e, files.DiskBytes()) {
		if !c.evict(func(*code) bool { return true }) && !c.stopIdle() {
			return fmt.Errorf("%w: running functions fill the code cache of %d MiB", ErrThrottled, c.limitBytes>>20)
		}
	}
	dir, err := os.MkdirTemp(c.dir, "code-")
	if err != nil {
		return err
	}
	if err := files.Unpack(ctx, dir); err != nil {
		_ = os.RemoveAll(dir)
		return err
	}
	e.dir = dir
	return nil
}

func (c *codeCache) reserve(e *code, bytes int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	total := c.bytes - e.bytes + bytes
	if total > c.limitBytes {
		return false
	}
	c.bytes, e.bytes = total, bytes
	return true
}

// evict deletes the oldest unused entry that matches, and reports whether there was one.
func (c *codeCache) evict(match func(*code) bool) bool {
	c.mu.Lock()
	e := removeFirst(&c.entries, func(e *code) bool { return e.users == 0 && match(e) })
	if e == nil {
		c.mu.Unlock()
		return false
	}
	c.bytes -= e.bytes
	c.mu.Unlock()
	_ = os.RemoveAll(e.dir) // Close tries again
	return true
}

// forget deletes the unused code of a function.
func (c *codeCache) forget(functionID string) {
	for c.evict(func(e *code) bool { return e.functionID == functionID }) {
	}
}

func (c *codeCache) size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

// removeFirst removes and returns the first element that matches, or returns nil.
func removeFirst[T any](list *[]*T, match func(*T) bool) *T {
	i := slices.IndexFunc(*list, match)
	if i < 0 {
		return nil
	}
	found := (*list)[i]
	*list = slices.Delete(*list, i, i+1)
	return found
}
