package shardgroup

import (
	"sync"
	"time"
)

// StoredBytes estimates what a new replica of the group would have to copy.
func (g *Group) StoredBytes() int64 {
	return g.stored.get(time.Now(), func() (bytes int64, segments int) {
		all := g.Machine.Segments()
		for _, s := range all {
			bytes += int64(s.Bytes)
		}
		return max(0, bytes-g.Offloader.Stats().EvictedBytes), len(all)
	})
}

// storedCache keeps status calls from listing a group's segments each time, which blocks its state machine.
type storedCache struct {
	mu    sync.Mutex
	bytes int64
	until time.Time
}

// get keeps a result for longer the more it cost, so the size of a small group is always current.
func (c *storedCache) get(now time.Time, measure func() (bytes int64, segments int)) int64 {
	const agePerSegment, maxAge = 10 * time.Millisecond, time.Minute
	c.mu.Lock()
	defer c.mu.Unlock()
	if !now.Before(c.until) {
		bytes, segments := measure()
		c.bytes, c.until = bytes, now.Add(min(time.Duration(segments)*agePerSegment, maxAge))
	}
	return c.bytes
}
