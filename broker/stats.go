package broker

import (
	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/tailcache"
)

// ShardStats lists the counters of all shards of this node, in no order.
func (b *Broker) ShardStats() []ShardStats {
	var out []ShardStats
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
			out = append(out, one)
		}
	}
	return out
}

// TailCacheStats are the counters of the cache of recent blocks.
type TailCacheStats = tailcache.Stats

// TailCacheStats returns how often readers found recent blocks in memory.
func (b *Broker) TailCacheStats() TailCacheStats { return b.groups.Cache.Stats() }
