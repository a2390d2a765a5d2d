package throttle

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/stream"
)

// shardTable holds the quotas and counters of shards. A shard gets an entry on first use.
type shardTable struct{ m sync.Map }

// shardState is the run-time state of one shard.
type shardState struct {
	outRecords     atomic.Uint64
	outBytes       atomic.Uint64
	writeThrottles atomic.Uint64
	readThrottles  atomic.Uint64
	readDelay      atomic.Int64 // nanoseconds that subscriptions had to wait
	ageMs          atomic.Int64 // lag of the last read
	readAt         atomic.Int64 // monotonic time of that read

	mu       sync.Mutex
	write    *fairWrite    // nil before the first charge
	read     *quota.Read   // likewise
	iterator *quota.Bucket // likewise

	allowances allowances // of subscriptions
}

// readerGone is how long after the last read the iterator age drops to 0.
const readerGone = 5 * time.Minute

func (rt *shardState) readBehind(ms int64, now time.Duration) {
	rt.ageMs.Store(ms)
	rt.readAt.Store(int64(now))
}

// behindMs returns the iterator age, or 0 if there are no readers.
func (rt *shardState) behindMs(now time.Duration) int64 {
	if now-time.Duration(rt.readAt.Load()) > readerGone {
		return 0
	}
	return rt.ageMs.Load()
}

func (t *shardTable) get(id stream.ShardID) *shardState {
	if rt, ok := t.m.Load(id); ok {
		return rt.(*shardState)
	}
	rt, _ := t.m.LoadOrStore(id, &shardState{})
	return rt.(*shardState)
}

// sweep removes shards that no longer exist.
func (t *shardTable) sweep(meta *metadata.Machine) {
	t.m.Range(func(k, _ any) bool {
		id := k.(stream.ShardID)
		s, ok := meta.StreamByID(id.Stream)
		if ok {
			_, ok = s.Shard(id.Index)
		}
		if !ok {
			t.m.Delete(k)
		}
		return true
	})
}

// chargeWrite charges records in order and returns how many the quota admits, stopping at the first
// rejection. If whole is set, it admits all or none.
func (rt *shardState) chargeWrite(now time.Time, fresh bool, records []stream.PutRecord, which []int32, whole bool) int {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.write == nil {
		rt.write = newFairWrite(quota.Kinesis(), now)
		if !fresh {
			rt.write.Halve()
		}
	}
	if whole {
		bytes := 0
		for _, i := range which {
			bytes += len(records[i].Data) + len(records[i].PartitionKey)
		}
		if !rt.write.admit(now, len(which), bytes) {
			rt.writeThrottles.Add(uint64(len(which)))
			return 0
		}
		return len(which)
	}
	for n, i := range which {
		if !rt.write.admit(now, 1, len(records[i].Data)+len(records[i].PartitionKey)) {
			rt.writeThrottles.Add(uint64(len(which) - n))
			return n
		}
	}
	return len(which)
}

func (rt *shardState) takeRead(now time.Time, fresh bool) bool {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.read == nil {
		r := quota.NewRead(quota.Kinesis(), now)
		if !fresh {
			r.Halve()
		}
		rt.read = &r
	}
	return rt.read.Take(now)
}

// payRead charges the bytes that a read returned, which may put the shard in debt.
func (rt *shardState) payRead(now time.Time, bytes int) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.read != nil {
		rt.read.Pay(now, bytes)
	}
}

func (rt *shardState) takeIterator(now time.Time, fresh bool) bool {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.iterator == nil {
		perSecond := quota.Kinesis().Iterators
		b := quota.NewBucket(perSecond, perSecond, now)
		if !fresh {
			b.Halve()
		}
		rt.iterator = &b
	}
	return rt.iterator.Take(now, 1)
}
