//go:build faults && linux

package growth

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// balanceTimeout only ends a run that has already gone wrong.
const balanceTimeout = 4 * time.Minute

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func status(t testing.TB, c *client.Client) client.ClusterStatus {
	t.Helper()
	s, err := c.ClusterStatus(t.Context())
	check(t, err)
	return s
}

// await checks a condition once a second, because more frequent surveys would load the nodes.
func await(t testing.TB, what string, condition func() error) {
	t.Helper()
	testenv.Within(t, balanceTimeout, what, func() error {
		time.Sleep(time.Second)
		return condition()
	})
}

// allLeadShards returns an error unless every member leads a group that has open shards.
func allLeadShards(s client.ClusterStatus) error {
	for _, n := range s.Nodes {
		isLed := func(g client.GroupStatus) bool { return g.Leader == n.ID && g.Shards > 0 }
		if n.State != client.NodeRemoved && !slices.ContainsFunc(s.Groups, isLed) {
			return fmt.Errorf("node %s leads no shard; pending: %s", n.ID, strings.Join(s.Todo, "; "))
		}
	}
	return nil
}

// startBalanced starts a cluster without authentication, and waits until its groups are in place.
func startBalanced(b *testing.B, size int, flags ...string) (processes.Cluster, *client.Client) {
	b.Helper()
	// The same number of threads, and so the same defaults, on every machine.
	nodes := processes.StartCluster(b, processes.Runnel(b, "GOMAXPROCS=2"), 3, flags...)
	if size > len(nodes) {
		nodes = nodes.Grow(size-len(nodes), flags...)
	}
	nodes.CLI().MustRun(b, "cluster", "balance")
	return nodes, workload.Connect(b, nodes.Endpoint(), workload.NoRetries())
}

// adminPage returns a page of a node's admin server.
func adminPage(t testing.TB, n *processes.Node, path string) string {
	t.Helper()
	resp, err := http.Get("http://" + n.Admin + path)
	check(t, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	check(t, err)
	return string(page)
}
