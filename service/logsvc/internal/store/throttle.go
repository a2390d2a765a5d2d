package store

import (
	"sync"
	"time"

	"github.com/runnel-io/runnel/auth/recent"
	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/stream"
)

const (
	// A group gets a part of its account's rate, so that one noisy resource does not silence the others.
	groupBytesPerSecond, accountBytesPerSecond = 5 << 20, 15 << 20
	// minWriteBytes is the least that a write costs, which also limits their number.
	minWriteBytes = 4 << 10
)

// throttle limits the writes through one node. Logs share the disks and Raft groups of streams, but have no shard quota.
type throttle struct {
	mu      sync.Mutex
	buckets recent.Map[string, *quota.Bucket] // by the ID of a group or an account
}

func newThrottle() *throttle {
	return &throttle{buckets: recent.Map[string, *quota.Bucket]{Size: maxGroups}}
}

// admit accepts a write of any size unless a bucket is in debt, so small writes cannot starve large ones.
func (t *throttle) admit(g *Group, batches []Batch, now time.Time) error {
	size := 0
	for _, b := range batches {
		for _, e := range b.Events {
			size += e.Size()
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	group, account := t.bucket(g.ID, groupBytesPerSecond, now), t.bucket(g.Realm.Account, accountBytesPerSecond, now)
	if group.Level(now) <= 0 || account.Level(now) <= 0 {
		return stream.Errorf(stream.CodeThroughputExceeded, "Rate exceeded: a node stores %d MiB a second for a log group, and %d MiB for an account.",
			groupBytesPerSecond>>20, accountBytesPerSecond>>20)
	}
	cost := float64(max(size, minWriteBytes))
	group.Spend(now, cost)
	account.Spend(now, cost)
	return nil
}

func (t *throttle) bucket(id string, rate float64, now time.Time) *quota.Bucket {
	b, ok := t.buckets.Get(id)
	if !ok {
		b = new(quota.NewBucket(rate, rate, now))
		t.buckets.Put(id, b)
	}
	return b
}
