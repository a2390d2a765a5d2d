//go:build release

package release

import (
	"fmt"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const metadataGroup = 0

// cluster is three server processes on loopback. Nodes are identified by their index.
type cluster struct {
	t     testing.TB
	nodes []*node
	ids   []string      // the nodes' IDs in the cluster
	admin client.NewKey // the zero key unless authentication is strict
}

// startCluster bootstraps a cluster at a site, with further flags.
func startCluster(t testing.TB, p processes.Program, s site, flags ...string) *cluster {
	t.Helper()
	c := &cluster{t: t}
	for _, n := range processes.StartCluster(t, p, 3, slices.Concat(s.flags(t), flags)...) {
		c.nodes = append(c.nodes, &node{Node: n, t: t, site: s})
	}
	members := c.status().Nodes
	for _, n := range c.nodes {
		n.members = c.nodes
		c.ids = append(c.ids, members[slices.IndexFunc(members, func(m client.NodeStatus) bool { return m.Peer == n.Peer })].ID)
	}
	return c
}

func (c *cluster) connect(node int) *session {
	c.t.Helper()
	return c.nodes[node].connect(c.admin)
}

func (c *cluster) status() client.ClusterStatus {
	c.t.Helper()
	s := c.connect(0)
	defer s.Close()
	status, err := s.ClusterStatus(s.ctx)
	check(c.t, err)
	return status
}

// dataGroupLedBy waits until a node leads a data group, and returns that group.
func (c *cluster) dataGroupLedBy(node int) (group uint32) {
	c.t.Helper()
	testenv.EventuallyNoError(c.t, "the node leads a data group", func() error {
		for _, g := range c.status().Groups {
			if g.ID != metadataGroup && g.Leader == c.ids[node] {
				group = g.ID
				return nil
			}
		}
		return fmt.Errorf("node %d leads no data group", node)
	})
	return group
}

// lead makes a node the leader of a Raft group. If that leaves the leaders of data
// groups unbalanced, the cluster soon moves one of them.
func (c *cluster) lead(group uint32, node int) {
	c.t.Helper()
	s := c.connect(node)
	testenv.EventuallyNoError(c.t, "the leadership has moved", func() error {
		status := c.status()
		if g, _ := status.Group(group); g.Leader == c.ids[node] {
			return nil
		}
		return fmt.Errorf("node %d does not lead group %d; a transfer returned %v", node, group, s.Transfer(s.ctx, group, c.ids[node]))
	})
}
