package main

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// largeRecord fills most of a new journal, so it can be found there even if it is encrypted.
var largeRecord = testenv.NoiseLine("", 400_000) + "\n"

func damageLargeRecord(t *testing.T, dir string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(node.StoreDir(dir), "journal", "*.log"))
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && info.Size() > int64(len(largeRecord)) {
			// Every replica must lose the same byte, or their copies would be merged.
			content, err := os.ReadFile(file)
			start := max(0, strings.Index(string(content), largeRecord[:100])) // unless it is encrypted
			if err := errors.Join(err, faultfs.Flip(storage.OSFS(), file, int64(start+len(largeRecord)/2), 1)); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatalf("the record is not in %v (%v)", files, err)
}

func TestLostRecordsOfAnotherAccount(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const name = "222222222222/eu-west-1/s"
		dir, audit, backup := t.TempDir(), filepath.Join(t.TempDir(), "audit"), t.TempDir()
		n := startDev(t, dir, "--auth", "strict")
		owner, operator := newAWSUser(t, n, "", "--for-account", "222222222222"), newAWSUser(t, n, "", "--operator")
		operator.expect("stream create s", cli.ExitOK)
		owner.expect("stream create "+name, cli.ExitOK)
		owner.in("eu-west-1").send("kinesis", http.MethodPost, "/", `{"StreamName":"s","EncryptionType":"KMS","KeyId":"alias/aws/kinesis"}`,
			"Content-Type", "application/x-amz-json-1.1", "X-Amz-Target", "Kinesis_20131202.StartStreamEncryption")
		time.Sleep(time.Second) // the stream becomes active
		for _, record := range []string{"before", largeRecord, "after"} {
			must(t, record, "put", name, "--random-key", "--key", owner.keyFile)
		}
		n.stop()
		damageLargeRecord(t, dir)
		verify := recommended(t, call(t, "", "inspect", dir).err)
		n = startDev(t, dir, "--auth", "strict", "--local-operators", "off", "--audit-log", audit)

		owner.expect("tail --no-follow "+name, cli.ExitCorrupt, verify)
		owner.expect(verify, cli.ExitFailed, "operator")
		operator.expect(verify, cli.ExitCorrupt, "stream "+name+", shardId-000000000000, sequence numbers", "(1 record)")
		operator.expect(verify+" --output json", cli.ExitCorrupt, `"intact": false`, `"stream": "`+name)
		status := statusOutput(t, "--key", operator.keyFile)
		if !strings.Contains(status, "no intact copy") {
			t.Errorf("the status does not report the loss:\n%s", status)
		}
		accept := recommended(t, status)
		owner.expect(accept+" --yes", cli.ExitFailed, "operator")
		operator.expect(accept, cli.ExitUsage, "sequence numbers", "add --yes")
		operator.expect("cluster accept-loss s --yes", cli.ExitOK, "no records of stream s are known to be lost")
		operator.expect("cluster accept-loss s --region eu-west-1", cli.ExitNotFound, "000000000000/eu-west-1/s not found")
		operator.expect("cluster accept-loss a/b", cli.ExitUsage, "invalid stream name")
		operator.expect("backup "+backup, cli.ExitCorrupt)

		operator.expect(accept+" --yes", cli.ExitOK, "now skip: stream "+name)
		owner.expect("tail --no-follow "+name, cli.ExitOK, "before after")
		operator.expect(verify, cli.ExitOK, "all data is intact")
		operator.expect("backup "+backup, cli.ExitOK)
		n.stop()
		restored := t.TempDir()
		mustRun(t, "inspect "+dir, "restore "+backup+" --data-dir "+restored, "inspect "+restored)
		if log, err := os.ReadFile(audit); !regexp.MustCompile(`AcceptLoss.*eu-west-1:222222222222:stream/s"`).Match(log) {
			t.Errorf("the audit log lacks the stream (%v):\n%s", err, log)
		}
	})
}

func TestScrubberFindsLossInADeliveryStream(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		dir := t.TempDir()
		n := startDev(t, dir)
		mustRun(t, "delivery create d --to lake")
		must(t, largeRecord, "delivery", "put", "d")
		mustRun(t, "delivery pause d") // so that only the scrubber reads the record
		n.stop()
		damageLargeRecord(t, dir)
		startDev(t, dir, "--scrub-period", "1m")
		alarm := awaitAlarms(t, health.DeliveryStalled, health.RecordsLost)[1]
		mustRun(t, recommended(t, alarm.Do)+" --yes", "delivery resume d", "cluster verify")
		awaitAlarms(t)
	})
}

func TestVerifyNeedsTheNodeWithTheLastCopy(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var dirs []string
		nodes := startTestNodes(t, 3, func(cfg *node.Config) {
			cfg.DataDir = t.TempDir()
			dirs = append(dirs, cfg.DataDir)
		})
		mustRun(t, "stream create s")
		must(t, largeRecord, "put", "s", "--random-key")
		time.Sleep(time.Second) // every replica applies the record
		for i, n := range nodes[:2] {
			n.Stop()
			n.Restart()
			damageLargeRecord(t, dirs[i])
		}
		nodes[2].Stop()
		wantFailure(t, call(t, "", "cluster", "verify"), cli.ExitCorrupt, "2 findings")
		wantFailure(t, call(t, "", words("cluster accept-loss s --yes")...), cli.ExitUnavailable, "cannot check node")
		remedy := ""
		for _, f := range clusterNow(t).Findings {
			if f.Kind == string(health.Damage) {
				remedy = f.Do
			}
		}
		nodes[2].Restart()
		mustRun(t, recommended(t, remedy))
		awaitAlarms(t)
		if must(t, "", "tail", "s", "--no-follow") != largeRecord {
			t.Error("the record has changed")
		}

		nodes[2].Broker().Quarantine(1, errors.New("its state is wrong"))
		mustRun(t, "cluster verify")
		if out := must(t, "", "cluster", "status"); strings.Contains(out, "QUARANTINED") {
			t.Errorf("the verification did not wait for the rebuild:\n%s", out)
		}
	})
}

func awaitEviction(t *testing.T, n *testcluster.Node) {
	t.Helper()
	testenv.Eventually(t, "the record is evicted", func() (evicted bool) {
		time.Sleep(time.Second)
		for _, s := range n.Broker().TierStats() {
			evicted = evicted || s.EvictedBytes > 0
		}
		return evicted
	})
}

func TestRemediesForAMissingTieredObject(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		tier := t.TempDir()
		n := startTestNodes(t, 1, func(cfg *node.Config) { cfg.TierTo, cfg.Broker.TierLocalAge = tier, 10*time.Second })[0]
		mustRun(t, "stream create s", putOne)
		awaitEviction(t, n)
		objects, err := filepath.Glob(filepath.Join(tier, "*/*/*/*"))
		if len(objects) == 0 {
			t.Fatalf("no object in the tier: %v", err)
		}
		away := filepath.Join(t.TempDir(), "object")
		for _, putBack := range []bool{true, false} {
			if err := os.Rename(objects[0], away); err != nil {
				t.Fatal(err)
			}
			wantFailure(t, call(t, "", "cluster", "verify"), cli.ExitCorrupt, "accept-loss s")
			ifFound, ifGone, _ := strings.Cut(awaitAlarm(t, health.TierObjectMissing, "stream s").Do, "If it is gone")
			command := recommended(t, ifGone) + " --yes"
			if putBack {
				command, err = recommended(t, ifFound), os.Rename(away, objects[0])
			}
			mustRun(t, command)
			awaitAlarms(t)
			if out := must(t, "", "tail", "s", "--no-follow"); (out != "") != putBack || err != nil {
				t.Errorf("after %s the stream holds %q (%v)", command, out, err)
			}
		}
	})
}
