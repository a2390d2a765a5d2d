package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/clustercmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/doctor"
	"github.com/runnel-io/runnel/cmd/runnel/internal/nodecmd"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/host/cert"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// awaitDoctor waits until the doctor's warnings and failures satisfy done.
func awaitDoctor(t *testing.T, what string, done func([]doctor.Finding) bool) {
	t.Helper()
	testenv.EventuallyNoError(t, "the doctor reports "+what, func() error {
		var v doctor.View
		if err := json.Unmarshal([]byte(call(t, "", "doctor", "--look", "cluster", "--json").out), &v); err != nil {
			t.Fatal(err)
		}
		problems := slices.DeleteFunc(v.Findings, func(f doctor.Finding) bool { return f.Result == doctor.OK })
		if done(problems) {
			return nil
		}
		time.Sleep(time.Second) // of simulated time, which is cheaper than more commands
		return fmt.Errorf("got %+v", problems)
	})
}

// awaitAdvice waits for a finding that mentions problem and recommends remedy, and returns its whole remedy.
func awaitAdvice(t *testing.T, problem, remedy string) (whole string) {
	t.Helper()
	awaitDoctor(t, problem+" with the remedy "+remedy, func(all []doctor.Finding) bool {
		return slices.ContainsFunc(all, func(f doctor.Finding) bool {
			whole = f.Do
			return strings.Contains(f.Seen, problem) && strings.Contains(f.Do, remedy)
		})
	})
	return whole
}

func awaitHealthy(t *testing.T) {
	t.Helper()
	awaitDoctor(t, "no problem", func(all []doctor.Finding) bool { return len(all) == 0 })
}

func wantRecords(t *testing.T, want int) {
	t.Helper()
	if got := strings.Count(must(t, "", "tail", "s", "--no-follow"), "\n"); got != want {
		t.Errorf("the stream has %d records, want %d", got, want)
	}
}

func joinNode(t *testing.T, dir string) *running {
	t.Helper()
	nodes := clusterNow(t).Nodes
	member := nodes[slices.IndexFunc(nodes, func(n clustercmd.NodeView) bool { return n.Reached && n.NotReady == "" })]
	return startNodeCommand(t, dir, "server", "--peer", testnet.Addr(t), "--join", member.Peer, "--groups-per-node", "1", "--quotas", "off", "--log-level", "error")
}

func restartWith(n *testcluster.Node, change ...func(*node.Config)) {
	n.Stop()
	n.Restart(change...)
}

func withTier(dir string) func(*node.Config) {
	return func(cfg *node.Config) { cfg.TierTo, cfg.Broker.TierLocalAge = dir, 10*time.Second }
}

func noError(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestRemediesForMissingNodes(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := startTestNodes(t, 3, func(*node.Config) {})
		mustRun(t, "stream create s", putOne)
		awaitHealthy(t)

		nodes[0].Stop()
		awaitAdvice(t, "", "start a node or set --endpoint")
		setenv(t, "RUNNEL_ENDPOINT", nodes[2].Addr())
		awaitAdvice(t, "one more failure loses the quorum", "restart or replace the lost node")
		nodes[1].Stop()
		awaitAdvice(t, "the metadata group has no leader: streams", "start a majority of the nodes")
		awaitAdvice(t, "group 1 has no leader", "start a majority of the nodes")
		nodes[1].Restart()
		mustRun(t, putOne)
		awaitAdvice(t, "does not respond", "restart it")
		nodes[0].Restart()
		awaitHealthy(t)

		nodes[0].Stop()
		replace := recommended(t, awaitAdvice(t, "does not respond", "replace it"))
		joinNode(t, t.TempDir())
		mustRun(t, replace)
		awaitHealthy(t)
		wantRecords(t, 2)
	})
}

func TestRemediesForAGrowingCluster(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		tier := t.TempDir()
		first := testcluster.StartCluster(t, 1, withTier(tier))[0]
		setenv(t, "RUNNEL_ENDPOINT", first.Addr())
		mustRun(t, "stream create s", putOne)
		awaitEviction(t, first)

		const addNodes = "start more nodes, each with an empty data directory and --join"
		awaitAdvice(t, "group 1 has 1 of 3 replicas", addNodes)
		second := joinNode(t, t.TempDir())
		awaitAdvice(t, "group 1 has 2 of 3 replicas", addNodes)
		setenv(t, "RUNNEL_TIER_TO", tier)
		joinNode(t, t.TempDir())

		awaitAdvice(t, "cannot read the records", "start every node with the same --tier-to")
		second.stop()
		joinNode(t, second.dir)
		awaitHealthy(t)
	})
}

func TestRemediesForQuarantinedReplicas(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var dir string // of the last node
		nodes := startTestNodes(t, 3, func(cfg *node.Config) {
			dir = t.TempDir()
			cfg.DataDir = dir
		})
		mustRun(t, "stream create s", putOne)
		awaitHealthy(t)
		quarantine := func(group uint32) { nodes[2].Broker().Cluster().Raft(group).Quarantine(storage.ErrCorrupt) }

		nodes[1].Stop()
		quarantine(1)
		verify := recommended(t, awaitAdvice(t, "is quarantined", "it is rebuilt automatically"))
		if o := call(t, "", words(verify)...); o.code == cli.ExitOK || !strings.Contains(o.out, "must have a leader") {
			t.Errorf("%s does not say what prevents the rebuild: %+v", verify, o)
		}
		nodes[1].Restart()
		mustRun(t, verify)
		awaitHealthy(t)

		quarantine(raftlog.MetadataGroup)
		status := recommended(t, awaitAdvice(t, "the metadata group has 2 of 3 replicas", "shows which replicas are missing"))
		if out := must(t, "", words(status)...); !strings.Contains(out, "(QUARANTINED") {
			t.Errorf("%s does not show the replica:\n%s", status, out)
		}
		awaitAdvice(t, "the metadata replica of node", "restart the node")
		var exit *cli.Failure // a real process exits at this point, and must give the same advice
		if !errors.As(nodecmd.NodeFailure(&config.Node{}, storage.ErrCorrupt), &exit) || !strings.Contains(exit.Hint, "restart the node") {
			t.Errorf("the node exits with %#v", exit)
		}
		nodes[2].Stop()
		noError(t, os.Truncate(filepath.Join(dir, "meta", "raft.db"), 100)) // so that reopening it is not enough
		nodes[2].Restart()
		awaitHealthy(t)

		quarantine(raftlog.MetadataGroup)
		replace := recommended(t, awaitAdvice(t, "the metadata replica of node", "if that fails"))
		nodes[2].Stop()
		joinNode(t, t.TempDir())
		mustRun(t, replace)
		awaitHealthy(t)
		wantRecords(t, 1)
	})
}

func TestRemediesForClocksAndDiskSpace(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var skew atomic.Int64
		disk := &faultfs.Sized{FS: storage.NewCrashableMem(), TotalBytes: 100 << 30}
		count := 0
		startTestNodes(t, 3, func(cfg *node.Config) {
			if count++; count == 3 {
				cfg.FS, cfg.Broker.Now = disk, func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
			}
		})
		for _, by := range []time.Duration{300 * time.Millisecond, time.Second} {
			skew.Store(int64(by))
			awaitAdvice(t, fmt.Sprintf("is off by %d ms", by.Milliseconds()), "its time synchronization")
		}
		disk.UsedBytes.Store(95<<30 - 500<<20)
		awaitAdvice(t, "will reject puts after another", "free space")
		skew.Store(0)
		disk.UsedBytes.Store(0)
		awaitHealthy(t)
	})
}

func TestRemediesForAnUnfinishedUpgrade(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		tier := t.TempDir()
		nodes := startTestNodes(t, 3, func(cfg *node.Config) { cfg.Broker.Supports = metadata.VersionDense })
		for i, n := range nodes {
			if i > 0 {
				awaitAdvice(t, "an upgrade is incomplete", "upgrade the remaining nodes one at a time")
				awaitAdvice(t, "upload nothing", "start every node with the same --tier-to")
			}
			restartWith(n, func(cfg *node.Config) { cfg.Broker.Supports, cfg.TierTo = metadata.ProgramVersion, tier })
		}
		finalize := recommended(t, awaitAdvice(t, "but every node supports", "finalize"))
		awaitAdvice(t, "nothing is uploaded", finalize)
		mustRun(t, finalize)
		awaitHealthy(t)
	})
}

func TestRemediesForTieredStorage(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		tier, away := t.TempDir(), filepath.Join(t.TempDir(), "away")
		n := startTestNodes(t, 1, withTier(tier))[0]
		mustRun(t, "stream create s", putOne)
		awaitEviction(t, n)

		folders, err := filepath.Glob(filepath.Join(tier, "[^.]*"))
		if len(folders) != 1 {
			t.Fatalf("the tier holds %v (%v)", folders, err)
		}
		objects := folders[0]
		noError(t, os.Rename(objects, away))
		call(t, "", "tail", "s", "--no-follow") // fails, which the node counts
		noError(t, os.Rename(away, objects))
		mustRun(t, "cluster verify")
		wantRecords(t, 1)
		awaitAdvice(t, "has found a missing or corrupt object", "until the node restarts")
		restartWith(n)
		awaitHealthy(t)

		noError(t, os.Rename(objects, away), os.WriteFile(objects, nil, 0o600))
		mustRun(t, putOne)
		awaitAdvice(t, "cannot use tiered storage", "uploads resume automatically")
		noError(t, os.Remove(objects), os.Rename(away, objects))
		awaitHealthy(t)
		wantRecords(t, 2)
	})
}

func TestRemediesForPeerCertificates(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const year, left = 365 * 24 * time.Hour, 10 * time.Second
		certs, names := t.TempDir(), []string{"a", "b", "c"}
		setenv(t, "RUNNEL_CERT_DIR", certs)
		setenv(t, "RUNNEL_AUTH", "strict")
		nodes, peers := startServers(t)
		// restart restarts the first count nodes together, with their certificates.
		restart := func(count int) {
			for _, n := range nodes[:count] {
				n.stop()
			}
			for i, n := range nodes[:count] {
				file := filepath.Join(certs, "node-")
				nodes[i] = runNodeCommand(t, n.dir, "server", "--peer", peers[i], "--log-level", "error",
					"--peer-ca", file+"ca.crt", "--peer-cert", file+names[i]+".crt", "--peer-key", file+names[i]+".key")
			}
			for _, n := range nodes[:count] {
				setenv(t, "RUNNEL_ENDPOINT", <-n.ready)
			}
		}
		mustRun(t, recommended(t, awaitAdvice(t, "without peer certificates", "set --peer-ca, --peer-cert and --peer-key"))+" a b c")
		restart(3)
		awaitHealthy(t)

		for flag, life := range map[string]time.Duration{"--peer-cert": 10 * year, "--peer-ca": year} { // of the CA
			noError(t, os.RemoveAll(certs))
			_, err := cert.Cluster(certs, certs, names, nil, cert.Lives{Authorities: life, Others: year}, time.Now().Add(left-year))
			noError(t, err)
			restart(3)
			renew := recommended(t, awaitAdvice(t, flag+" of node", "cert cluster"))
			mustRun(t, strings.NewReplacer("NAME...", "a b c", "NEW_DIR", certs+".new").Replace(renew))
			if flag == "--peer-ca" {
				noError(t, os.RemoveAll(certs), os.Rename(certs+".new", certs))
			}
			time.Sleep(left)
			restart(1) // it can connect only to nodes that have reloaded their files
			awaitHealthy(t)
		}
	})
}

// The alert RunnelWritesThrottled says that the stream needs more shards.
func TestRemedyForThrottledWrites(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		aws := testnet.Listen(t)
		startTestNodes(t, 1, func(cfg *node.Config) { cfg.Broker.Quotas, cfg.HTTP, cfg.Auth = true, aws, auth.Off })
		var records []string
		for key := range 500 {
			records = append(records, fmt.Sprintf(`{"PartitionKey":"%d","Data":"eA=="}`, key))
		}
		for i, command := range []string{"stream create s --shards 1", "stream reshard s --shards 2"} {
			mustRun(t, command)
			throttled := false
			for range 15 { // at 1,500 records per second
				time.Sleep(time.Second / 3)
				got := postAWS(t, aws.Addr().String(), "Kinesis_20131202.PutRecords", `{"StreamName":"s","Records":[`+strings.Join(records, ",")+`]}`)
				throttled = throttled || strings.Count(got, "SequenceNumber") < len(records)
			}
			if throttled != (i == 0) {
				t.Errorf("after %q, throttled is %t", command, throttled)
			}
		}
	})
}
