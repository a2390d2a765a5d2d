package ratesearch

import (
	"fmt"
	"math"
	"math/bits"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/stream"
)

const maxShards = 100_000

// traffic is an amount of records, and of their data and keys.
type traffic struct{ records, bytes float64 }

func (t *traffic) add(o traffic) { t.records, t.bytes = t.records+o.records, t.bytes+o.bytes }

// demand converts sampled traffic to the number of shards that it fills at a rate.
type demand struct {
	quota   quota.Limits
	scale   float64 // turns sampled amounts into amounts per second
	pollers float64
}

func (d demand) byQuota(t traffic) (records, bytes, reads float64) {
	perSecond := t.bytes * d.scale
	return t.records * d.scale / d.quota.WriteRecords, perSecond / d.quota.WriteBytes, perSecond * d.pollers / d.quota.ReadBytes
}

func (d demand) shards(t traffic) float64 {
	records, bytes, reads := d.byQuota(t)
	return max(records, bytes, reads)
}

func (k *keySample) demand(rate float64, pollers int) demand {
	return demand{quota: quota.Kinesis(), scale: rate / k.total.records, pollers: float64(pollers)}
}

// roundUp keeps a rounding error from adding a shard to a load that exactly fills its shards.
func roundUp(shards float64) int { return int(math.Ceil(shards - 1e-9)) }

// sizing returns the shards that the sampled records need at a rate, with pollers that share each
// shard's read quota and rest for idle between reads. Subscribers need no shards of their own,
// because each may read twice as fast as a shard is written.
func (k *keySample) sizing(rate float64, pollers int, idle time.Duration) *figures.Sizing {
	d := k.demand(rate, pollers)
	records, bytes, reads := d.byQuota(k.total)
	s := &figures.Sizing{ForRecords: roundUp(records), ForBytes: roundUp(bytes), ForReads: roundUp(reads)}
	even := max(1, s.ForRecords, s.ForBytes, s.ForReads)
	quotas := fmt.Sprintf("%d for the records, %d for the bytes", s.ForRecords, s.ForBytes)
	if pollers > 0 {
		quotas += fmt.Sprintf(", %d for the pollers' shared read quota", s.ForReads)
	}

	key, hottest := k.hottest(d)
	if roundUp(hottest) <= 1 {
		s.Needed = k.equalShards(d, even)
	}
	switch {
	case s.Needed == even:
		s.Notes = []string{fmt.Sprintf("Under the quotas, this load needs %s: %s.", cli.Plural(even, "shard"), quotas)}
	case s.Needed > 0:
		s.Notes = []string{fmt.Sprintf("Under the quotas, this load needs %s, because its keys do not spread evenly.", cli.Plural(s.Needed, "shard"))}
	case roundUp(hottest) > 1:
		s.Notes = []string{fmt.Sprintf("Under the quotas, no number of shards carries this load: the key %.64q alone needs %.3g times a shard's quota. "+
			"With these keys, the rate cannot exceed %s records/s.", key, hottest, figures.Grouped(math.Floor(rate/hottest)))}
	default:
		s.Notes = []string{fmt.Sprintf("Under the quotas, no stream of up to %s equal shards carries this load.", figures.Grouped(maxShards))}
	}
	if s.Needed != even {
		s.Notes = append(s.Notes, fmt.Sprintf("Evenly spread keys would need %s: %s.", cli.Plural(even, "shard"), quotas))
	}
	if least := time.Duration(float64(pollers) / d.quota.ReadCalls * float64(time.Second)); idle < least {
		s.Notes = append(s.Notes, fmt.Sprintf("A shard allows %g reads per second, so these pollers are throttled with any number of shards. "+
			"Use --idle %v or more, or --push.", d.quota.ReadCalls, least))
	}
	return s
}

// hottest returns the key that takes most of a shard, and how much.
func (k *keySample) hottest(d demand) (key string, shards float64) {
	for name, t := range k.keys {
		if s := d.shards(t); s > shards {
			key, shards = name, s
		}
	}
	return key, shards
}

// equalShards returns the lowest number of equal shards, from least on, of which none exceeds a
// quota, or 0. Above 100 it tries steps of 1 %.
func (k *keySample) equalShards(d demand, least int) int {
	type hashed struct {
		hash uint64 // the upper half is precise enough to select a shard
		traffic
	}
	keys := make([]hashed, 0, len(k.keys))
	for key, t := range k.keys {
		keys = append(keys, hashed{stream.HashOf(key).Hi, t})
	}
	fits := func(n int) bool {
		all := make([]traffic, n)
		for _, key := range keys {
			shard, _ := bits.Mul64(key.hash, uint64(n))
			if all[shard].add(key.traffic); roundUp(d.shards(all[shard])) > 1 {
				return false
			}
		}
		return true
	}
	for n := least; n <= maxShards; n += max(1, n/100) {
		if fits(n) {
			return n
		}
	}
	return 0
}
