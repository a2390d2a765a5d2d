package processes

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/lib/lists"
)

// Cluster is a set of nodes.
type Cluster []*Node

// StartCluster bootstraps a cluster of "runnel server" processes with further flags, and waits until
// all are ready.
func StartCluster(t testing.TB, p Program, size int, flags ...string) Cluster {
	t.Helper()
	var c Cluster
	var peers []string
	for range size {
		n := NewNode(t, p)
		c, peers = append(c, n), append(peers, n.Peer)
	}
	for _, n := range c {
		n.Args = slices.Concat([]string{"server", "--join", strings.Join(peers, ","), "--bootstrap-expect", strconv.Itoa(size)}, flags)
	}
	c.Start()
	return c
}

// Grow starts further nodes with the first node's program and the given flags. It waits until they have
// joined and are ready, and returns the larger cluster.
func (c Cluster) Grow(count int, flags ...string) Cluster {
	first := c[0]
	first.t.Helper()
	var added Cluster
	for range count {
		added = append(added, NewNode(first.t, first.Program, slices.Concat([]string{"server", "--join", first.Peer}, flags)...))
	}
	added.Start()
	return slices.Concat(c, added)
}

// Start launches all nodes and then waits until they are ready, which needs a quorum.
func (c Cluster) Start() {
	c[0].t.Helper()
	for _, n := range c {
		n.Launch()
	}
	for _, n := range c {
		n.WaitReady()
	}
}

// Kill kills all nodes.
func (c Cluster) Kill() {
	for _, n := range c {
		n.Kill()
	}
}

// Endpoint returns the gRPC addresses as client.New and --endpoint take them.
func (c Cluster) Endpoint() string {
	return strings.Join(lists.Map(c, func(n *Node) string { return n.GRPC }), ",")
}

// CLI returns the first node's program, set up to send its commands to the cluster.
func (c Cluster) CLI() Program { return c[0].With("RUNNEL_ENDPOINT=" + c.Endpoint()) }

// URLs returns the endpoints of the nodes' AWS APIs.
func (c Cluster) URLs() []string { return lists.Map(c, (*Node).URL) }
