package observe

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/metric"
)

var shardLabels = []string{"stream", "shard"}

// RegisterShards tells of every open shard, and of closed ones while they hold
// counts. stats is called by each scrape.
func RegisterShards(reg prometheus.Registerer, stats func() []broker.ShardStats) {
	type shard = broker.ShardStats
	labels := func(s shard) []string { return []string{s.StreamName, s.ID.Name()} }
	without := func(omit func(shard) bool) func() []shard {
		return func() []shard { return slices.DeleteFunc(slices.Clone(stats()), omit) }
	}
	// A node that a shard has left drops these series. If it kept them, they would jump when the shard returns.
	reg.MustRegister(metric.OfEach(without(func(s shard) bool { return s.Remote }), labels,
		metric.Counter("runnel_shard_in_records_total", "Records put into the shard since the node started.", shardLabels,
			func(s shard) float64 { return float64(s.InRecords) }),
		metric.Counter("runnel_shard_in_bytes_total", "Bytes of data and keys put into the shard since the node started.", shardLabels,
			func(s shard) float64 { return float64(s.InBytes) }),
	))
	reg.MustRegister(metric.OfEach(stats, labels,
		metric.Counter("runnel_shard_out_records_total", "Records read from the shard since the node started.", shardLabels,
			func(s shard) float64 { return float64(s.OutRecords) }),
		metric.Counter("runnel_shard_out_bytes_total", "Bytes read from the shard since the node started.", shardLabels,
			func(s shard) float64 { return float64(s.OutBytes) }),
		metric.Counter("runnel_shard_write_throttled_records_total", "Records rejected because the shard's write quota was exceeded.", shardLabels,
			func(s shard) float64 { return float64(s.WriteThrottles) }),
		metric.Counter("runnel_shard_read_throttled_calls_total", "Polls rejected by the shard's read quota, and reads of anonymous subscriptions delayed by their rate limit.", shardLabels,
			func(s shard) float64 { return float64(s.ReadThrottles) }),
		metric.Counter("runnel_shard_read_delay_seconds_total", "Time that subscriptions to the shard had to wait for their rate limits.", shardLabels,
			func(s shard) float64 { return float64(s.ReadDelayMs) / 1000 }),
		metric.Gauge("runnel_shard_iterator_age_seconds", "How far the latest read was behind the tip of the shard, in seconds.", shardLabels,
			func(s shard) float64 { return float64(s.IteratorAgeMs) / 1000 }),
	))
	reg.MustRegister(metric.OfEach(without(func(s shard) bool { return !s.Open }), labels,
		metric.Gauge("runnel_shard_leads", "1 if this node leads the open shard, 0 if it is a follower.", shardLabels, func(s shard) float64 { return metric.Bool(s.Leads) }),
	))
}
