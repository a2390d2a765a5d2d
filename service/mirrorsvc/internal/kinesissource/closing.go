package kinesissource

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
)

// The API does not say when a shard was closed, but the copy needs that time: it expires the shard by it, and
// orders no record of a child before it. An error in it changes no record and no sequence number.

// openedMs returns when the parents of s closed, or 0 if the numbers do not show it. A Runnel's numbers always do. Foreign
// numbers are believed only if two of them agree on a time within the life of the stream.
func openedMs(listed []mirror.Shard, s *mirror.Shard, createdMs int64) int64 {
	const maxDifferenceSec = 60
	if s.Parent < 0 {
		return 0
	}
	var closedSec int64
	for _, index := range []int64{s.Parent, s.Adjacent} {
		parent, _ := findShard(listed, index)
		_, sec := mirror.NumberTimes(parent.EndNumber)
		closedSec = max(closedSec, sec)
	}
	if s.CreatedSec != 0 {
		return cmp.Or(closedSec, s.CreatedSec) * 1000
	}
	startSec, _ := mirror.NumberTimes(s.StartNumber)
	if max(startSec-closedSec, closedSec-startSec) > maxDifferenceSec || closedSec < createdMs/1000 || closedSec > time.Now().Unix() {
		return 0
	}
	return closedSec * 1000
}

// recently is for how long a shard counts as open after a read has caught up with it.
const recently = 10 * time.Second

// checkOpen finds out whether a shard has been closed while the reader was behind. The source may report no lag
// before it reports the end, and that must not pass for the present time.
func (r *reader) checkOpen(ctx context.Context) error {
	if r.shard.Closed {
		return nil
	}
	if time.Since(r.openAt) > recently {
		shards, err := r.listShards(ctx, recently/2)
		if err != nil {
			return err
		}
		if s, ok := findShard(shards, int64(r.shard.Index)); ok && s.Closed {
			r.shard.Closed = true
			return nil
		}
	}
	r.openAt = time.Now()
	return nil
}

// closedMs estimates when the shard closed, as the time before which its descendants have no records. It
// returns 0 if it cannot, or if the numbers have told.
func (r *reader) closedMs(ctx context.Context) int64 {
	const maxReads = 16
	shards, err := r.listShards(ctx, fresh)
	if err != nil {
		return 0
	}
	ms, reads, empty := r.sourceMs(time.Now().Add(-visibilityDelay)), 0, []int64{int64(r.shard.Index)}
	for _, s := range shards { // children follow their parents
		if !slices.Contains(empty, s.Parent) && !slices.Contains(empty, s.Adjacent) {
			continue
		}
		if s.CreatedSec = 0; reads == maxReads || reads == 0 && openedMs(shards, &s, r.current.StreamCreationTimestamp.ms()) != 0 {
			return 0
		}
		reads++
		t := &target{remote: r.remote, shard: s, current: r.current, skew: r.skew, memory: r.memory}
		b, err := newPoller(t, r.source.cfg.Share).next(ctx)
		switch t.keep(0); {
		case err != nil:
			return 0
		case len(b.Records) > 0:
			ms = min(ms, b.Records[0].ApproximateArrivalTimestamp.ms())
		case *b.MillisBehindLatest > 1:
			ms = min(ms, t.sourceMs(b.asked)-*b.MillisBehindLatest)
		default:
			empty = append(empty, int64(s.Index))
		}
	}
	if reads == 0 {
		return 0 // the listing is out of date
	}
	return max(ms, 0)
}
