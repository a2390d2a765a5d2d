package operatorapi

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/metric"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// balanceMetrics returns collectors whose gauges only the metadata leader reports.
func balanceMetrics(b *broker.Broker) []prometheus.Collector {
	latest := func() *runnelv1.GetBalanceResponse {
		if r := b.Balancer().Latest(); r != nil {
			return balanceReportMessage(r)
		}
		return nil
	}
	states := func() []string {
		if r := b.Balancer().Latest(); r != nil {
			return []string{string(r.State)}
		}
		return nil
	}
	member := []string{"member"} // scrapers use "node" for the node that reports
	return []prometheus.Collector{
		metric.OfEach(states, func(state string) []string { return []string{state} },
			metric.Gauge("runnel_balance_state", "1 for the current state of load balancing.", []string{"state"}, func(string) float64 { return 1 }),
		),
		metric.OfEach(
			func() []*runnelv1.NodeLoad { return latest().GetNodes() },
			func(n *runnelv1.NodeLoad) []string { return []string{n.GetNode()} },
			metric.Gauge("runnel_balance_led_ratio", "Fraction of the cluster's load that a node leads.", member,
				func(n *runnelv1.NodeLoad) float64 { return n.GetLed().GetShare() }),
			metric.Gauge("runnel_balance_replica_ratio", "A node's fraction of all replicas' writes.", member, (*runnelv1.NodeLoad).GetReplicaShare),
			metric.Gauge("runnel_balance_fair_ratio", "Fraction of the load that a node should have.", member, (*runnelv1.NodeLoad).GetFairShare),
		),
		metric.OfEach(
			func() []*runnelv1.HotShard { return latest().GetHotShards() },
			func(h *runnelv1.HotShard) []string { return []string{h.GetStream(), h.GetShard()} },
			metric.Gauge("runnel_balance_hot_shard_ratio", "Fraction of the cluster's load on a shard that is too hot for any move to help.", []string{"stream", "shard"},
				func(h *runnelv1.HotShard) float64 { return h.GetRate().GetShare() }),
		),
		metric.Of(b.Balancer().Moved,
			metric.Counter("runnel_balance_shard_moves_total", "Shards that this node has moved for balance.", nil, func(n uint64) float64 { return float64(n) }),
		),
	}
}
