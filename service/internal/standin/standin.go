// Package standin decides which node does the work that a service ties to the leader of a Raft group.
//
// That is the leader, unless it does not run the service. Such a node appoints another as its
// stand-in, and tells all members every second. If all nodes run all services, nothing is sent.
// Two nodes may briefly both believe that the work is theirs, as two leaders may, so it must be fenced.
package standin

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/raftlog"
)

// Leads reports whether this node does a service's work for a partition.
func Leads(store *kv.Store, service string, p kv.Partition) bool {
	c, group, ok := store.Locate(p)
	return ok && responsible(c, service, group, store.Leads(p))
}

// LeadsMetadata reports whether this node does a service's work for the metadata leader.
func LeadsMetadata(c *cluster.Cluster, service string) bool {
	return responsible(c, service, raftlog.MetadataGroup, c.LeadsMetadata())
}

func responsible(c *cluster.Cluster, service string, group uint32, leads bool) bool {
	m := c.Supervisor().Service(service)
	if leads {
		return m.Enabled()
	}
	for leader, a := range m.Appointments() {
		// A replica hears of a new leader before the appointment changes.
		if a.StandIn == c.NodeID() && slices.Contains(a.Groups, group) && (c.Replica(group) == nil || c.KnownLeader(group) == leader) {
			return m.Enabled()
		}
	}
	return false
}

// Resolve returns the node that does a service's work for a leader, or "" if that is this node.
func Resolve(c *cluster.Cluster, service, leader string) string {
	node := leader
	for appointer, a := range c.Supervisor().Service(service).Appointments() {
		if appointer == leader && a.StandIn != "" {
			node = a.StandIn
		}
	}
	if node == c.NodeID() {
		return ""
	}
	return node
}

// WithLeader is kv.Store.WithLeader for the node that does a service's work for a partition.
func WithLeader(ctx context.Context, store *kv.Store, service string, p kv.Partition, f func(ctx context.Context, node string) error) error {
	c, _, _ := store.Locate(p)
	return store.WithLeader(ctx, p, func(ctx context.Context, leader string) error { return f(ctx, Resolve(c, service, leader)) })
}
