package jobs

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/raftlog"
)

// Owner decides which node does a service's work for a partition. That is the leader of the partition's
// group or, if the leader does not run the service, the node that it has appointed; see package standin.
type Owner struct {
	KV      *kv.Store
	Service string // as in --services
}

// Owns reports whether this node does the work for a partition. No node does before the store's first write.
func (o Owner) Owns(p kv.Partition) bool {
	c, group, ok := o.KV.Locate(p)
	return ok && o.responsible(c, group, o.KV.Leads(p))
}

// OwnsMetadata reports whether this node does the work that belongs to no partition.
func (o Owner) OwnsMetadata() bool {
	c := o.cluster()
	return o.responsible(c, raftlog.MetadataGroup, c.LeadsMetadata())
}

// OwnsGroup reports whether this node does the work for the shards of a data group.
func (o Owner) OwnsGroup(group uint32) bool {
	c, leads := o.cluster(), false
	if r := c.Replica(group); r != nil {
		leads, _ = r.Raft.Leadership()
	}
	return o.responsible(c, group, leads)
}

func (o Owner) responsible(c *cluster.Cluster, group uint32, leads bool) bool {
	m := c.Supervisor().Service(o.Service)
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

// Node returns the owner of a partition, or "" if that is this node or is unknown. It calls no other node.
func (o Owner) Node(p kv.Partition) string { return o.resolve(o.KV.KnownLeader(p)) }

// WithNode is [kv.Store.WithLeader] for the owner of a partition.
func (o Owner) WithNode(ctx context.Context, p kv.Partition, f func(ctx context.Context, node string) error) error {
	return o.KV.WithLeader(ctx, p, func(ctx context.Context, leader string) error { return f(ctx, o.resolve(leader)) })
}

func (o Owner) resolve(leader string) string {
	c, node := o.cluster(), leader
	for appointer, a := range c.Supervisor().Service(o.Service).Appointments() {
		if appointer == leader && a.StandIn != "" {
			node = a.StandIn
		}
	}
	if node == c.NodeID() {
		return ""
	}
	return node
}

func (o Owner) cluster() *cluster.Cluster {
	c, _, _ := o.KV.Locate("")
	return c
}
