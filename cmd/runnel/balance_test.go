package main

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/clustercmd"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

func balancePlan(t *testing.T) (v clustercmd.BalanceView) {
	t.Helper()
	if err := json.Unmarshal([]byte(must(t, "", "cluster", "balance", "--dry-run", "--output", "json")), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

func clusterPrints(t *testing.T, want string, args ...string) {
	t.Helper()
	if out := must(t, "", append([]string{"cluster"}, args...)...); !strings.Contains(out, want) {
		t.Fatalf("runnel cluster %v does not print %q:\n%s", args, want, out)
	}
}

func TestBalanceFollowsALargerNodeInAndOut(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startDev(t, t.TempDir(), "--nodes", "3", "--quotas", "off", "--log-level", "error")
		must(t, "", "stream", "create", "s", "--shards", "30")
		text, all := lines(100)
		must(t, text, "put", "s", "--random-key")
		clusterPrints(t, "is off", "balance", "off")

		addr := testnet.Addr(t)
		runNodeCommand(t, t.TempDir(), "server", "--peer", addr, "--groups-per-node", "2", "--quotas", "off", "--log-level", "error")
		testenv.Eventually(t, "the new node joins", func() bool { return call(t, "", "cluster", "add", addr).code == cli.ExitOK })
		clusterPrints(t, "uneven: balancing by load is turned off", "balance")
		clusterPrints(t, "plan: 12 moves", "balance", "--dry-run")

		expectFairCounts := func() {
			t.Helper()
			clusterPrints(t, "the cluster is balanced", "balance")
			for _, n := range clusterNow(t).Balance.Nodes {
				if float64(n.Shards) != 30*n.FairShare {
					t.Errorf("a node leads %d of 30 shards, but its share is %v", n.Shards, n.FairShare)
				}
			}
		}
		clusterPrints(t, "is on", "balance", "on")
		expectFairCounts()
		must(t, text, "put", "s", "--random-key")
		must(t, "", "cluster", "drain", addr)
		expectFairCounts()
		if got := strings.Count(must(t, "", "tail", "s", "--no-follow"), "\n"); got != 2*len(all) {
			t.Errorf("%d of %d records came back", got, 2*len(all))
		}
	})
}

func TestBalanceSeparatesBusyShardsAndNamesHotOnes(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startDev(t, t.TempDir(), "--nodes", "3", "--quotas", "off", "--log-level", "error")
		must(t, "", "cluster", "balance", "off")
		// Every group gets two shards, so that only load can explain a move.
		for i, name := range []string{"a", "b", "c", "d", "e", "f"} {
			must(t, "", "stream", "create", name, "--shards", "1")
			group := strconv.Itoa(1 + i/2)
			clusterPrints(t, "is in group "+group, "move", name, "0", group)
		}
		for args, code := range map[string]int{
			"move a 1 1": cli.ExitNotFound, "move z 0 1": cli.ExitNotFound, "move a 0 99": cli.ExitInUse, "move a 0 metadata": cli.ExitInUse,
			"move a x 1": cli.ExitUsage, "balance maybe": cli.ExitUsage, "balance off --dry-run": cli.ExitUsage,
		} {
			if o := call(t, "", strings.Fields("cluster "+args)...); o.code != code {
				t.Errorf("cluster %s: %+v, want exit code %d", args, o, code)
			}
		}
		must(t, "", "cluster", "balance", "on")
		record := strings.Repeat("x", 200<<10) + "\n"
		for range 10 {
			must(t, record, "put", "a", "--random-key")
			must(t, record, "put", "b", "--random-key")
			time.Sleep(5 * time.Second)
		}
		v := balancePlan(t)
		if v.State != "uneven" || len(v.HotShards) != 2 || v.HotShards[0].Node == v.HotShards[1].Node {
			t.Fatalf("two busy shards on three nodes: %+v", v)
		}
		clusterPrints(t, "shardId-000000000000 of stream a has 50.0% of the load", "status")
	})
}

func TestBalanceSpreadsPeriodicFlushes(t *testing.T) {
	testenv.IntegrationOnly(t)
	testenv.Slow(t)
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startDev(t, t.TempDir(), "--nodes", "3", "--quotas", "off", "--log-level", "error")
		mustRun(t, "cluster balance off", "cluster balance")
		for i := range 9 {
			name := "s" + strconv.Itoa(i)
			mustRun(t, "stream create --shards 1 "+name, "cluster move "+name+" 0 "+strconv.Itoa(1+i/3))
		}
		mustRun(t, "cluster balance on")
		record := strings.Repeat("x", 600<<10) + "\n"
		for flush := range 13 {
			for _, name := range []string{"s0", "s1", "s2"} {
				must(t, record, "put", name, "--random-key")
			}
			time.Sleep(30 * time.Second)
			if v := balancePlan(t); flush > 0 && v.State == "balanced" {
				t.Fatalf("balanced after flush %d, before any move can have been confirmed: %+v", flush, v)
			}
		}
		for _, n := range balancePlan(t).Nodes {
			if n.Share > 0.4 {
				t.Errorf("a node leads more than one of three busy shards: %+v", n)
			}
		}
	})
}

func TestOnlyOperatorsBalanceAndTheSwitchIsRestored(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		start := func(dir, localOperators string) *running {
			n := startNodeCommand(t, dir, "server", "--peer", testnet.Addr(t), "--bootstrap-expect", "1", "--replication", "1",
				"--groups-per-node", "2", "--auth", "strict", "--local-operators", localOperators, "--log-level", "error")
			setenv(t, "RUNNEL_ENDPOINT", n.addr)
			return n
		}
		n, backup, restored := start(t.TempDir(), "on"), t.TempDir(), t.TempDir()
		user, operator := newAWSUser(t, n, ""), newAWSUser(t, n, "", "--operator")
		n.stop()
		n = start(n.dir, "off")
		user.expect("stream create s --shards 1", cli.ExitOK)
		for _, command := range []string{"cluster balance --dry-run", "cluster balance off", "cluster move s 0 2"} {
			user.expect(command, cli.ExitFailed, "operator")
			operator.expect(command, cli.ExitOK)
		}
		user.expect("cluster balance on", cli.ExitFailed, "operator")
		operator.expect("backup "+backup, cli.ExitOK)
		n.stop()
		mustRun(t, "restore "+backup+" --data-dir "+restored)
		operator = newAWSUser(t, start(restored, "on"), "", "--operator")
		operator.expect("cluster balance --dry-run --output json", cli.ExitOK, `"enabled": false`)
		operator.expect("cluster balance on", cli.ExitOK)
		operator.expect("cluster balance --dry-run --output json", cli.ExitOK, `"enabled": true`)
	})
}

func TestServerRejectsTooManyGroups(t *testing.T) {
	t.Parallel()
	o := call(t, "", "server", "--data-dir", t.TempDir(), "--bootstrap-expect", "113", "--groups-per-node", "32")
	if o.code != cli.ExitUsage || !strings.Contains(o.err, "makes 3616 groups, but the limit is 3584") {
		t.Errorf("%+v", o)
	}
}
