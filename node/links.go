package node

import (
	"context"
	"net"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/peer"
	"github.com/runnel-io/runnel/internal/lib/metric"
)

// synced is storage.Config.ObserveSync.
func (n *Node) synced(seconds float64) {
	n.metrics.Synced(seconds)
	n.latencies.Synced(time.Duration(seconds * float64(time.Second)))
}

// watchLinks routes calls around broken links and reports them, until ctx ends.
func (n *Node) watchLinks(ctx context.Context) {
	c := n.broker.Cluster()
	c.Health().Add(n.linkConditions)
	n.peers.Watch(ctx, peer.Watched{Members: c.LinkMembers, Table: c.Links(), Meter: &n.latencies})
}

func (n *Node) linkConditions() (conditions []health.Condition) {
	for _, l := range n.peers.Broken() {
		conditions = append(conditions, health.Condition{
			Kind: health.PeerLink, Subject: l.From + " to " + l.To, Message: l.String(),
			Remedy: "check the firewalls, routes and peer certificates of both nodes",
		})
	}
	if cause := n.latencies.Cause(); cause != "" {
		conditions = append(conditions, health.Condition{
			Kind: health.SlowNode, Subject: n.id, Message: "node " + n.id + " is slow, and hands its groups to other nodes: " + cause,
			Remedy: "check its disk, network and CPU, or replace it; it leads again once it has been fast for some minutes",
		})
	}
	return conditions
}

// observeLinks exports the broken links, so that an alert can name them.
func (n *Node) observeLinks() {
	n.registry.MustRegister(metric.OfEach(n.peers.Broken,
		func(l peer.BrokenLink) []string {
			_, port, _ := net.SplitHostPort(l.Addr) // a node cannot advertise an address without one
			return []string{l.From, l.To, port}
		},
		metric.Gauge("runnel_peer_link_broken", "1 for each running node that this node cannot call directly.",
			[]string{"node", "peer", "port"}, func(peer.BrokenLink) float64 { return 1 }),
	))
}
