package kinesissource

import (
	"context"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// quota names a rate limit of the source.
type quota struct {
	operation, stream string
	shard             uint32
}

// pacer spaces the calls that count against the same quota. It outlives the readers, so that reopening
// one does not erase its debt. It is safe for concurrent use.
type pacer struct {
	mu     sync.Mutex
	next   map[quota]time.Time
	pruned time.Time
}

const (
	// maxThrottled attempts outlast the five seconds for which another reader's 10 MiB block a shard.
	maxThrottled = 7
	// maxFailed is the number of attempts that AWS's SDKs make.
	maxFailed = 3
)

// do runs call in its turn, and repeats it with backoff while the source throttles it or reports a fault of its own.
func (p *pacer) do(ctx context.Context, q quota, interval time.Duration, call func() error) error {
	for attempt := 1; ; attempt++ {
		if err := retry.Wait(ctx, p.reserve(q, interval)); err != nil {
			p.reserve(q, -interval) // or callers that time out would lengthen the queue without end
			return interrupted(err)
		}
		err := call()
		again := awsjson.Throttled(err) && attempt < maxThrottled || awsjson.Is(err, "InternalFailure", "ServiceUnavailable") && attempt < maxFailed
		if !again {
			return err
		}
		// Jitter keeps two readers with the same period from colliding each time.
		backoff := retry.Backoff(200*time.Millisecond, 3*time.Second, attempt)
		p.reserve(q, backoff+rand.N(backoff/2))
	}
}

// reserve takes the next free period of length d, and returns the time until it begins.
func (p *pacer) reserve(q quota, d time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if p.next == nil {
		p.next = map[quota]time.Time{}
	}
	if now.Sub(p.pruned) > time.Minute {
		maps.DeleteFunc(p.next, func(_ quota, t time.Time) bool { return t.Before(now) })
		p.pruned = now
	}
	wait := max(p.next[q].Sub(now), 0)
	p.next[q] = now.Add(wait + d)
	return wait
}
