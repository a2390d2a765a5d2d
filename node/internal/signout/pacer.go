package signout

import (
	"maps"
	"sync"
	"time"
)

// writeInterval is the least time between a node's writes for one access key. Any key can sign in and
// out in a loop, even one without permissions, and must not flood the metadata log that streams need.
const writeInterval = 250 * time.Millisecond

// pacer spaces the writes of each key. The zero value is ready, and it is safe for concurrent use.
type pacer struct {
	mu     sync.Mutex
	recent map[string]time.Time // the last write, by key ID
}

// allow reports whether the key may write now, and if so records the write.
func (p *pacer) allow(keyID string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.recent, func(_ string, at time.Time) bool { return now.Sub(at).Abs() >= writeInterval })
	if _, waiting := p.recent[keyID]; waiting {
		return false
	}
	if p.recent == nil {
		p.recent = map[string]time.Time{}
	}
	p.recent[keyID] = now
	return true
}
