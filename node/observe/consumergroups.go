package observe

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/stream"
)

// RegisterConsumerGroups tells how far consumer groups are behind in the shards that this
// node leads, and what happens in those that it coordinates.
func RegisterConsumerGroups(reg prometheus.Registerer, lags func() []broker.GroupLag, activities func() []broker.GroupActivity) {
	type lag = broker.GroupLag
	type activity = broker.GroupActivity
	ofShard, ofGroup := []string{"stream", "consumer_group", "shard"}, []string{"stream", "consumer_group"}
	reg.MustRegister(metric.OfEach(lags, func(l lag) []string { return []string{l.Stream, l.Group, stream.ShardName(l.Shard)} },
		metric.Gauge("runnel_consumer_group_lag_records", "Upper bound on the number of records after the consumer group's checkpoint in the shard.", ofShard,
			func(l lag) float64 { return float64(l.Records) }),
		metric.Gauge("runnel_consumer_group_lag_seconds", "Age of the first record after the consumer group's checkpoint in the shard.", ofShard,
			func(l lag) float64 { return float64(l.Ms) / 1000 }),
	), metric.OfEach(activities, func(a activity) []string { return []string{a.Stream, a.Group} },
		metric.Gauge("runnel_consumer_group_members", "Members of the consumer group.", ofGroup, func(a activity) float64 { return float64(a.Members) }),
		metric.Counter("runnel_consumer_group_rebalances_total", "Membership or lease changes since this node became the consumer group's coordinator.", ofGroup,
			func(a activity) float64 { return float64(a.Rebalances) }),
	))
}
