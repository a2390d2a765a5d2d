package kinesissource

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// remote is a stream at the source. Its readers share their control-plane calls through it.
type remote struct {
	source *Source
	name   string

	summaries   cached[*summary]
	shardLists  cached[[]mirror.Shard]
	product     cached[product]
	policy      cached[string]
	consumerARN cached[string]
}

func (s *Source) remote(name string) *remote {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.remotes[name]
	if r == nil {
		r = &remote{source: s, name: name}
		s.remotes[name] = r
	}
	return r
}

func (s *Source) forget(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.remotes, name)
}

func (r *remote) call(ctx context.Context, operation string, in input, output any) error {
	return r.source.control(ctx, operation, r.name, in, output)
}

// timestamp is a time of the API, in seconds.
type timestamp float64

// ms returns 0 for a time that is missing or out of range.
func (t timestamp) ms() int64 {
	if t <= 0 || t >= 1<<34 {
		return 0
	}
	return int64(math.Round(float64(t) * 1000))
}

// summary is the response of DescribeStreamSummary.
type summary struct {
	StreamARN, StreamStatus    string
	StreamCreationTimestamp    timestamp
	RetentionPeriodHours       uint32
	StreamModeDetails          struct{ StreamMode string }
	EnhancedMonitoring         []struct{ ShardLevelMetrics []string }
	EncryptionType, KeyID      string
	MaxRecordSizeInKiB         uint32
	WarmThroughput             struct{ TargetMiBps uint32 }
	RecordDistributionStrategy string
	ConsumerCount              *int
}

func (s *summary) identity() string {
	return fmt.Sprintf("%s@%d", s.StreamARN, s.StreamCreationTimestamp.ms())
}

// mayBeKinesalite reports whether the source is older than stream modes, as kinesalite is.
func (s *summary) mayBeKinesalite() bool { return s.StreamModeDetails.StreamMode == "" }

func (r *remote) summary(ctx context.Context, maxAge time.Duration) (*summary, error) {
	return r.summaries.get(ctx, maxAge, func() (*summary, error) {
		var out struct{ StreamDescriptionSummary summary }
		err := r.call(ctx, "DescribeStreamSummary", input{"StreamName": r.name}, &out)
		s := &out.StreamDescriptionSummary
		switch {
		case stream.CodeOf(err) == stream.CodeNotFound || s.StreamStatus == "DELETING":
			r.source.forget(r.name)
			return nil, stream.Errorf(stream.CodeNotFound, "the source has no stream %s in region %s", r.name, r.source.cfg.Region)
		case err != nil:
			return nil, err
		case s.StreamStatus == "CREATING":
			return nil, unavailable("the source is still creating stream %s", r.name)
		case s.StreamARN == "" || s.StreamCreationTimestamp.ms() == 0 || s.RetentionPeriodHours == 0 || len(s.identity()) > mirror.MaxIdentityBytes:
			return nil, unavailable("the source describes stream %s without a valid ARN, creation time or retention", r.name)
		}
		return s, nil
	})
}

// confirm returns CodeNotFound unless the stream had the identity at most maxAge ago.
func (r *remote) confirm(ctx context.Context, identity string, maxAge time.Duration) (*summary, error) {
	s, err := r.summary(ctx, maxAge)
	switch {
	case err != nil || s.identity() == identity:
		return s, err
	case maxAge != fresh:
		return r.confirm(ctx, identity, fresh)
	}
	return nil, stream.Errorf(stream.CodeNotFound, "the source's stream %s was deleted and created again: it is %s, not %s", r.name, s.identity(), identity)
}

// fresh, as a maximum age, asks for a value whose load began after the request for it.
const fresh = 0

// cached is a value that concurrent callers load together. It is safe for concurrent use.
type cached[T any] struct {
	loads   atomic.Uint64 // how many have begun
	loading atomic.Pointer[chan struct{}]
	latest  atomic.Pointer[loaded[T]]
}

type loaded[T any] struct {
	value  T
	number uint64
	at     time.Time
}

func (c *cached[T]) get(ctx context.Context, maxAge time.Duration, load func() (T, error)) (value T, err error) {
	earlier, done := c.loads.Load(), make(chan struct{})
	for {
		if l := c.latest.Load(); l != nil && (l.number > earlier || time.Since(l.at) < maxAge) {
			return l.value, nil
		}
		if other := c.loading.Load(); other != nil {
			select {
			case <-*other:
			case <-ctx.Done():
				return value, interrupted(ctx.Err())
			}
		} else if c.loading.CompareAndSwap(nil, &done) {
			break
		}
	}
	defer close(done)
	defer c.loading.Store(nil)
	number := c.loads.Add(1)
	if value, err = load(); err == nil {
		c.latest.Store(&loaded[T]{value, number, time.Now()})
	}
	return value, err
}
