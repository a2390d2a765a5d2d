package polls

import (
	"testing"
	"time"
)

func TestPollsAreStaggeredAndKeepTheirTimes(t *testing.T) {
	const ms = time.Millisecond
	s := Schedule{Origin: time.Unix(100, 0), Every: time.Second, Shards: 4}
	for _, c := range []struct {
		shard     int
		now, want time.Duration
	}{{1, 0, 250 * ms}, {3, 0, 750 * ms}, {1, 250 * ms, 1250 * ms}, {1, 400 * ms, 1250 * ms}, {1, 3300 * ms, 4250 * ms}, {0, ms, 1000 * ms}} {
		if got := s.Next(c.shard, s.Origin.Add(c.now)).Sub(s.Origin); got != c.want {
			t.Errorf("at %v, shard %d is due at %v, want %v", c.now, c.shard, got, c.want)
		}
	}
}
