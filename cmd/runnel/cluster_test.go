package main

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/clustercmd"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// statusOutput runs "cluster status", and checks that its exit code fits the kind of node.
func statusOutput(t *testing.T, flags ...string) string {
	t.Helper()
	o, want := call(t, "", append([]string{"cluster", "status"}, flags...)...), cli.ExitOK
	var v clustercmd.View
	if strings.HasPrefix(o.out, "standalone node") || json.Unmarshal([]byte(o.out), &v) == nil && v.Standalone {
		want = cli.ExitInUse
	}
	if o.code != want {
		t.Fatalf("cluster status: %+v, want exit code %d", o, want)
	}
	return o.out
}

// clusterNow is the cluster as `runnel cluster status` tells it.
func clusterNow(t *testing.T) clustercmd.View {
	t.Helper()
	var v clustercmd.View
	if err := json.Unmarshal([]byte(statusOutput(t, "--output", "json")), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// rebuildReplica rebuilds the leader or a follower of group 1. The controller moves leaders at any time,
// so an outcome counts only if the leader has stayed the same.
func rebuildReplica(t *testing.T, leader bool) (o outcome) {
	t.Helper()
	testenv.Eventually(t, "group 1 has a stable leader", func() bool {
		v := clusterNow(t)
		before := v.Groups[1].Leader
		if before == "" {
			return false
		}
		node := v.Nodes[slices.IndexFunc(v.Nodes, func(n clustercmd.NodeView) bool { return (n.ID == before) == leader })]
		o = call(t, "", "cluster", "rebuild", "1", node.ID)
		return clusterNow(t).Groups[1].Leader == before
	})
	return o
}

func TestClusterCommands(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startDev(t, t.TempDir(), "--nodes", "3", "--quotas", "off", "--log-level", "error")
		must(t, "", "stream", "create", "s", "--shards", "3")
		text, all := lines(300)
		must(t, text, "put", "s", "--random-key")

		v := clusterNow(t)
		if len(v.Nodes) != 3 || len(v.Groups) != 4 || !v.Formed || v.Stale || len(v.Alarms) != 0 {
			t.Fatalf("a new cluster: %+v", v)
		}
		out := must(t, "", "cluster", "status")
		for _, n := range v.Nodes {
			if !strings.Contains(out, n.ID) || !strings.Contains(out, n.Peer) || !n.Reached {
				t.Errorf("node %+v in\n%s", n, out)
			}
		}
		if !strings.Contains(out, "accepting records") || !strings.Contains(out, "metadata") {
			t.Errorf("status:\n%s", out)
		}

		leader := v.Groups[1].Leader
		other := v.Nodes[slices.IndexFunc(v.Nodes, func(n clustercmd.NodeView) bool { return n.ID != leader })].ID
		refused := func(code int, want string, args ...string) {
			t.Helper()
			if o := call(t, "", append([]string{"cluster"}, args...)...); o.code != code || !strings.Contains(o.err, want) {
				t.Errorf("runnel cluster %v: %+v, want code %d and %q", args, o, code, want)
			}
		}
		refused(cli.ExitInUse, "every group needs 3 replicas", "drain", other)
		refused(cli.ExitInUse, "still holds replicas", "remove", other)
		refused(cli.ExitInUse, "join a new node to the cluster", "replace", other, "--wait=off")
		refused(cli.ExitInUse, "join a new node to the cluster", "replace", other, "--timeout", "1s")
		refused(cli.ExitNotFound, "node zz not found", "replace", other, "--with", "zz", "--timeout", "1s")
		if o := rebuildReplica(t, true); o.code != cli.ExitInUse || !strings.Contains(o.err, "is the leader of group 1; transfer leadership first") {
			t.Errorf("rebuild of the leader: %+v", o)
		}
		refused(cli.ExitNotFound, "node zz not found", "drain", "zz")
		refused(cli.ExitNotFound, "group 9 not found", "transfer", "9", other)
		refused(cli.ExitUnavailable, "is not responding", "add", testnet.Addr(t))

		if out := must(t, "", "cluster", "transfer", "1", other[:6]); !strings.Contains(out, "leads group 1") {
			t.Errorf("transfer says %q", out)
		}
		if o := rebuildReplica(t, false); o.code != cli.ExitOK || !strings.Contains(o.out, "has a complete replica of group 1") {
			t.Errorf("rebuild of a follower: %+v", o)
		}
		must(t, "", "cluster", "finalize")
		if got := strings.Count(must(t, "", "tail", "s", "--no-follow"), "\n"); got != len(all) {
			t.Errorf("%d of %d records came back", got, len(all))
		}
	})
}

// A node is invited, takes over what another one holds, which leaves for ever,
// and everything is there afterwards.
func TestClusterReplacesANode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startDev(t, t.TempDir(), "--nodes", "3", "--quotas", "off", "--log-level", "error")
		must(t, "", "stream", "create", "s", "--shards", "3")
		text, all := lines(500)
		must(t, text, "put", "s", "--random-key")
		v := clusterNow(t)
		// Not the one that is asked: it is to answer to the end.
		gone := v.Nodes[slices.IndexFunc(v.Nodes, func(n clustercmd.NodeView) bool { return n.GRPC != getenv(t, "RUNNEL_ENDPOINT") })]
		leaves := gone.ID

		addr := testnet.Addr(t)
		runNodeCommand(t, t.TempDir(), "server", "--peer", addr, "--groups-per-node", "1", "--quotas", "off", "--log-level", "error")
		var o outcome
		testenv.Eventually(t, "the new node listens", func() bool {
			o = call(t, "", "cluster", "add", addr)
			return o.code != cli.ExitUnavailable
		})
		if o.code != cli.ExitOK || !strings.Contains(o.out, "has joined") {
			t.Fatalf("add: %+v", o)
		}
		must(t, "", "cluster", "add", addr)
		if out := must(t, "", "cluster", "drain", gone.Peer); !strings.Contains(out, "is drained") {
			t.Errorf("drain says %q", out)
		}
		must(t, "", "cluster", "undrain", leaves)
		if out := must(t, "", "cluster", "replace", leaves, "--with", addr, "--wait=off"); !strings.Contains(out, "moving the replicas of node") {
			t.Errorf("replace without waiting says %q", out)
		}
		must(t, "", "cluster", "replace", leaves)
		must(t, "", "cluster", "remove", leaves)
		if out := must(t, "", "cluster", "replace", gone.Peer); !strings.Contains(out, "has been replaced and removed") {
			t.Errorf("replace of a node that was removed: %q", out)
		}
		for _, again := range []string{"drain", "remove"} {
			if out := must(t, "", "cluster", again, gone.Peer); !strings.Contains(out, "has been removed") {
				t.Errorf("%s of a node that was removed, by its address: %q", again, out)
			}
		}
		if o := call(t, "", "cluster", "undrain", leaves); o.code != cli.ExitInUse || !strings.Contains(o.err, "was removed") {
			t.Errorf("undrain of a removed node: %+v", o)
		}
		must(t, "", "cluster", "balance")
		for _, g := range clusterNow(t).Groups[1:] {
			if len(g.Members) != 3 || slices.ContainsFunc(g.Members, func(m clustercmd.MemberView) bool { return m.Node == leaves }) {
				t.Errorf("group %s has members %+v", strconv.Itoa(int(g.ID)), g.Members)
			}
		}
		must(t, "one more\n", "put", "s", "--random-key")
		if got := strings.Count(must(t, "", "tail", "s", "--no-follow"), "\n"); got != len(all)+1 {
			t.Errorf("%d of %d records came back", got, len(all)+1)
		}
	})
}

func TestClusterOfOneThatIsNone(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startDev(t, t.TempDir())
		for _, args := range [][]string{{"cluster", "status"}, {"cluster", "status", "--output", "json"}, {"cluster", "drain", "4f1d"}, {"cluster", "balance"}} {
			if o := call(t, "", args...); o.code != cli.ExitInUse || !strings.Contains(o.err, `start cluster nodes with "runnel server"`) {
				t.Errorf("runnel %v: %+v", args, o)
			}
		}
	})
}
