package ratesearch

import (
	"math/rand/v2"
	"time"

	"github.com/runnel-io/runnel/bench/scenario"
)

const (
	// drawsPerShard keeps the sampling error of a shard's load at about 0.5 %.
	drawsPerShard = 40_000
	// These bound the memory and the time of a sample.
	maxDraws          = 1_000_000
	maxGeneratedBytes = 1 << 30
)

// keySample counts records by partition key.
type keySample struct {
	keys  map[string]traffic
	total traffic
}

func (k *keySample) add(key string, dataBytes int) {
	t, one := k.keys[key], traffic{1, float64(len(key) + dataBytes)}
	t.add(one)
	k.keys[key] = t
	k.total.add(one)
}

// drawSample draws new records from a load's generators, the more the more shards they fill at the
// rate. The records of a step would not do: they are few, or repeat a small pool, so that chance
// would look like skew.
func drawSample(cfg scenario.Config, rate float64, pollers int) *keySample {
	k, random := &keySample{keys: map[string]traffic{}}, rand.New(rand.NewPCG(1, 1))
	draw := func() (more bool) {
		k.add(cfg.Keys.Key(random), cfg.Sizes.Size(random))
		return true
	}
	if cfg.Source != nil {
		source, now := cfg.Source(1, 1), time.Now()
		draw = func() bool {
			due := now.Add(time.Duration(k.total.records / rate * float64(time.Second))) // a key may contain the time
			r := &source.Next(0, due).Records[0]
			k.add(r.PartitionKey, len(r.Data))
			return k.total.bytes < maxGeneratedBytes
		}
	}
	for draw() {
		shards := max(1, k.demand(rate, pollers).shards(k.total))
		if k.total.records >= min(maxDraws, drawsPerShard*shards) {
			break
		}
	}
	return k
}
