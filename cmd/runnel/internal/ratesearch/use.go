package ratesearch

import (
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/broker/quota"
)

// countedRecords bounds the time that counting takes from a step.
const countedRecords = 200_000

// shardUse counts the first stored records of a step by shard. add is safe for concurrent use.
type shardUse struct {
	seen atomic.Int64

	mu      sync.Mutex
	keyed   bool               // records without keys go to a delivery stream
	stored  map[uint32]traffic // by shard, if the server's sequence numbers name it
	records float64
}

func newShardUse() *shardUse { return &shardUse{stored: map[uint32]traffic{}} }

func (u *shardUse) add(c *load.Call) {
	if u.seen.Load() >= countedRecords {
		return
	}
	u.seen.Add(int64(len(c.Batch.Records)))
	u.mu.Lock()
	defer u.mu.Unlock()
	u.keyed = u.keyed || c.Batch.Records[0].PartitionKey != ""
	for i, res := range c.Results {
		if res.Err == nil && res.Sequence.Position > 0 {
			t := u.stored[res.Sequence.Shard]
			t.add(traffic{1, float64(c.Batch.Records[i].Size())})
			u.stored[res.Sequence.Shard] = t
			u.records++
		}
	}
}

// quotaUsed returns the part of its quotas that the busiest shard needs, given the rate at which
// records were stored and the pollers that must read them.
func (u *shardUse) quotaUsed(rate float64, pollers int) (most float64) {
	d := demand{quota: quota.Kinesis(), scale: rate / u.records, pollers: float64(pollers)}
	for _, t := range u.stored {
		most = max(most, d.shards(t))
	}
	return most
}
