package broker

import (
	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/offload"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/stream"
)

// ShardStats lists the counters of all shards of this node, in no order.
func (b *Broker) ShardStats() []ShardStats {
	var out []ShardStats
	listed := map[stream.ShardID]bool{}
	for _, g := range b.groups.All() {
		serving := g.Coalescer.Serving()
		for _, st := range g.Machine.Stats() {
			s, ok := b.meta.StreamByID(st.ID.Stream)
			if !ok {
				continue
			}
			sh, ok := s.Shard(st.ID.Index)
			if !ok || sh.Phase == metadata.Planned {
				continue
			}
			one := ShardStats{
				StreamName: s.Name, ID: st.ID, Open: sh.Phase == metadata.Open, Leads: serving, InRecords: st.InRecords, InBytes: st.InBytes,
				OutRecords: st.OutRecords, OutBytes: st.OutBytes, Monitored: control.MetricNames(s.Settings().Metrics),
			}
			b.throttle.AddStats(&one)
			out, listed[st.ID] = append(out, one), true
		}
	}
	return append(out, b.forwardedShardStats(listed)...)
}

// forwardedShardStats lists the shards of which this node has no replica, but has paced a subscription.
func (b *Broker) forwardedShardStats(listed map[stream.ShardID]bool) (out []ShardStats) {
	for _, id := range b.throttle.Delayed() {
		if s, ok := b.meta.StreamByID(id.Stream); ok && !listed[id] {
			one := ShardStats{StreamName: s.Name, ID: id}
			b.throttle.AddStats(&one)
			out = append(out, one)
		}
	}
	return out
}

// TailCacheStats are the counters of the cache of recent blocks.
type TailCacheStats = tailcache.Stats

// TailCacheStats returns how often readers found recent blocks in memory.
func (b *Broker) TailCacheStats() TailCacheStats { return b.groups.Cache.Stats() }

// ResizeTailCache replaces Config.TailCacheBytes while the broker runs.
func (b *Broker) ResizeTailCache(bytes int64) { b.groups.Cache.Resize(bytes) }

// TierStats describes tiered storage for one data group, as this node sees it.
type TierStats = offload.Stats

// TierStats returns the statistics of this node's groups, ordered by group. A node without tiered
// storage lists only the groups that have evicted records.
func (b *Broker) TierStats() []TierStats {
	var all []TierStats
	for _, g := range b.groups.All() {
		if s := g.Offloader.Stats(); b.groups.Tiered() || s.EvictedBytes > 0 {
			all = append(all, s)
		}
	}
	return all
}
