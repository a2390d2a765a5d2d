//go:build faults && linux

package video

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// spanningBytes is the size of a fragment that takes several records.
const spanningBytes = 1500 << 10

// The faults. Each calls progress while the cluster must work without the victim.
var faults = []struct {
	name   string
	inject func(nodes processes.Cluster, victim *processes.Node, progress func())
}{
	{"kill", func(_ processes.Cluster, victim *processes.Node, progress func()) {
		victim.Kill()
		progress()
		victim.Start()
	}},
	{"freeze", func(_ processes.Cluster, victim *processes.Node, progress func()) {
		victim.Freeze()
		progress()
		victim.Thaw() // It finds fragments of replaced uploads in its sockets.
	}},
	{"stop", func(_ processes.Cluster, victim *processes.Node, progress func()) {
		victim.Stop()
		progress()
		victim.Start()
	}},
	{"kill all nodes with", func(nodes processes.Cluster, _ *processes.Node, _ func()) {
		nodes.Kill()
		nodes.Start()
	}},
}

// The roles of a victim, as distances from the node that the first camera uploads to.
var roles = []struct {
	name           string
	victim, leader int
}{{"the leader", 1, 1}, {"the connected node", 0, 1}, {"the connected leader", 0, 0}}

// TestKills injects faults during raw uploads and `runnel video put`. At full size, each fault meets each role.
func TestKills(t *testing.T) {
	nodes := processes.StartCluster(t, processes.Runnel(t), 3)
	admin := workload.Connect(t, nodes.Endpoint())
	const pause = 500 * time.Millisecond
	first := workload.StartVideo(t, nodes, workload.Camera{Stream: "large", FragmentBytes: spanningBytes, Pause: pause})
	loads := []workload.Workload{
		first,
		workload.StartVideo(t, nodes, workload.Camera{Stream: "forgetful", FirstNode: 1, FragmentBytes: spanningBytes, Pause: pause, Forgetful: true}),
		// This one nearly always has a commit under way, so it loses acknowledgements.
		workload.StartVideo(t, nodes, workload.Camera{Stream: "rapid", FragmentBytes: 2000, Pause: 10 * time.Millisecond}),
	}
	for i := range nodes {
		loads = append(loads, startCommand(t, slices.Concat(nodes[i:], nodes[:i]), fmt.Sprint("command-", i)))
	}
	all := func(limit time.Duration, method func(workload.Workload, context.Context) error) {
		t.Helper()
		workload.Must(t, limit, func(ctx context.Context) error {
			return together(len(loads), func(i int) error { return method(loads[i], ctx) })
		})
	}
	progress := func() { all(timeout, workload.Workload.AwaitProgress) }

	progress()
	for i := range testenv.Size(len(faults), len(faults)*len(roles)) {
		fault, role, connected := faults[i%len(faults)], roles[i%len(roles)], first.Node()
		leadAll(t, admin, nodes[(connected+role.leader)%len(nodes)])
		t.Logf("%s: %s %s", time.Now().Format(time.TimeOnly), fault.name, role.name)
		fault.inject(nodes, nodes[(connected+role.victim)%len(nodes)], progress)
		progress()
	}
	all(timeout, workload.Workload.Drain)
	nodes.Kill() // so that the checks find only what is durable
	nodes.Start()
	all(timeout, workload.Workload.Check)
	for _, load := range loads {
		t.Log(load)
	}
}

// leadAll makes a node the leader of every Raft group, and so of all fragments and their index.
func leadAll(t *testing.T, admin *client.Client, n *processes.Node) {
	testenv.Within(t, timeout, "one node leads all groups", func() error {
		status, err := admin.ClusterStatus(t.Context())
		if err != nil {
			return err
		}
		id := status.Nodes[slices.IndexFunc(status.Nodes, func(m client.NodeStatus) bool { return m.Peer == n.Peer })].ID
		for _, g := range status.Groups {
			if g.Leader != id || status.Stale {
				err = errors.Join(err, fmt.Errorf("%q leads group %d", g.Leader, g.ID), admin.Transfer(t.Context(), g.ID, id))
			}
		}
		return err
	})
}
