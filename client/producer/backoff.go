package producer

import (
	"math/rand/v2"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	// After a failure, the pause is random below a limit that doubles from firstPause to longestPause.
	firstPause   = 20 * time.Millisecond
	longestPause = time.Second
	// throttledPause is the least such limit after throttling. It does not double: the writer that has
	// lost would otherwise ask less and less often, and leave the shard to the one that has won.
	throttledPause = 100 * time.Millisecond
	// shardBytes and shardRecords are the write quota of a shard, per second.
	shardBytes, shardRecords = 1 << 20, 1000
)

// backoff adapts a lane's pauses and batches to its failures. Only the lane's goroutine uses it.
type backoff struct {
	failures int // since the last progress, without throttling
	// throttled is the limit of the next pause if the last attempt was throttled, and otherwise 0.
	throttled time.Duration
	// records limits the next batch; 0 means no limit. A shard takes an idempotent batch whole or not at
	// all, so next to other writers only a small one fits into what is left of the quota.
	records int
}

// throttle records that a batch exceeded the quota.
func (o *backoff) throttle(b *batch) {
	bytes := 0
	for i := range b.sent {
		bytes += b.sent[i].Size()
	}
	// A large batch is not sent again much sooner than the shard can take it.
	takes := max(time.Duration(bytes)*time.Second/shardBytes, time.Duration(len(b.sent))*time.Second/shardRecords)
	o.throttled = min(max(throttledPause, takes/2), longestPause)
	o.records = max(1, len(b.records)/2)
}

// succeed records that the lane has made progress.
func (o *backoff) succeed() {
	o.failures, o.throttled = 0, 0
	if o.records *= 2; o.records > 100*stream.MaxPutRecords { // more than the containers of a batch hold
		o.records = 0
	}
}

// pause returns how long to wait after an attempt that made no progress.
func (o *backoff) pause() time.Duration {
	limit := o.throttled
	if limit == 0 {
		limit = retry.Backoff(firstPause, longestPause, o.failures+1)
		o.failures++
	}
	o.throttled = 0
	return rand.N(limit) + 1
}
