package feed

import (
	"context"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Expired describes records that expired before the queue had delivered them.
type Expired struct {
	Stream string `json:"stream"`
	Shard  uint32 `json:"shard"`
	stream.ExpiredRange
}

const (
	// arrivalMarginMs allows for records on their way into the log, and for the difference between clocks.
	arrivalMarginMs = 10_000
	// watchedWithinMs is how recently a shard must have been seen caught up for a poll to bring its
	// records along. A poll does not look for expired records.
	watchedWithinMs = 60_000
)

// newRecords returns the function that reads a shard's next records, and notes those that have expired.
// The feed's lock is held.
func (f *Feed) newRecords(s *shard, maxBytes int) func(context.Context) (*Chunk, error) {
	at, unreadSinceMs := broker.Place{Shard: f.source.shardID(s.index), Next: s.next}, s.unreadSinceMs
	from := s.next
	if unreadSinceMs = max(unreadSinceMs, f.source.StartMs); len(f.source.Start) > 0 { // it excludes the records from before the queue
		unreadSinceMs = max(unreadSinceMs, f.source.CreatedMs-arrivalMarginMs)
	}
	// Without a cursor, the shard may have lost records before the queue existed.
	if sh, ok := f.meta.Shard(s.index); from == 0 && ok && sh.OpenedMs >= max(f.source.StartMs, f.meta.HorizonMs(f.source.CreatedMs)) {
		at.Next = 1
	}
	if at.Next == 0 {
		return func(ctx context.Context) (*Chunk, error) { return f.source.read(ctx, s.index, from, maxBytes) }
	}
	return func(ctx context.Context) (*Chunk, error) {
		c, err := f.source.readWith(ctx, s.index, at.Next, func() (broker.Part, error) {
			return f.source.Broker.ReadUnread(ctx, at, f.source.StartMs, unreadSinceMs, maxBytes)
		})
		if err == nil && from == 0 {
			c.from = 0
		}
		return c, err
	}
}

// noteRead reports what expired before a chunk of new records, and notes how old the shard's next record
// can be. The feed's lock is held.
func (f *Feed) noteRead(s *shard, c *Chunk) {
	if c.expired.Next != 0 && f.source.OnExpired != nil {
		f.source.OnExpired(Expired{Stream: f.meta.Name, Shard: s.index, ExpiredRange: c.expired})
	}
	if n := len(c.records); n > 0 {
		s.unreadSinceMs = c.records[n-1].ArrivedMs
		if f.meta.Settings().Mirror.State == mirror.Copying {
			return // the source may have more records of that age
		}
	}
	if !c.more {
		s.unreadSinceMs = max(s.unreadSinceMs, c.readMs-arrivalMarginMs)
	}
}

// caughtUpAt reports whether the shard had no unread record shortly before a time.
func (s *shard) caughtUpAt(ms int64) bool { return ms-s.unreadSinceMs < watchedWithinMs }

// noteIdle handles a shard in which a poll that began at beganMs found no record. A poll does not
// count expired records, so a shard that is old enough to have some is read once. The feed's lock is held.
func (f *Feed) noteIdle(s *shard, beganMs, horizonMs int64) {
	sh, ok := f.meta.Shard(s.index)
	if ok && sh.OpenedMs < horizonMs && !s.caughtUpAt(beganMs) && !s.probed {
		s.behind, s.probed = true, true
		f.enqueue(s)
		return
	}
	s.unreadSinceMs, s.probed = beganMs-arrivalMarginMs, false
}
