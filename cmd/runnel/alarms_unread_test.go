package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/stream"
)

// agingNode is a standalone node whose clock a test can advance without running its timers.
type agingNode struct {
	*testcluster.Node
	t     *testing.T
	world *outside
	disk  *faultfs.Sized
	aws   string
	ahead atomic.Int64
}

func startAgingNode(t *testing.T, changes ...func(*node.Config)) *agingNode {
	n := &agingNode{t: t, world: newOutside(t)}
	began := time.Now()
	elapsed := func() time.Duration { return time.Since(began) + time.Duration(n.ahead.Load()) }
	n.Node = startTestNodes(t, 1, func(cfg *node.Config) {
		n.world.connect(cfg)
		cfg.Broker, cfg.Auth = cfg.Broker.WithClock(func() time.Time { return began.Add(elapsed()) }, elapsed), auth.Off
		n.disk = &faultfs.Sized{FS: storage.NewCrashableMem(), TotalBytes: 100 << 30}
		cfg.FS = n.disk
		n.listen(cfg)
		for _, change := range changes {
			change(cfg)
		}
	})[0]
	return n
}

func (n *agingNode) listen(cfg *node.Config) {
	cfg.HTTP = testnet.Listen(n.t)
	n.aws = cfg.HTTP.Addr().String()
}

func (n *agingNode) skip(d time.Duration) { n.ahead.Add(int64(d)) }

func (n *agingNode) restartWithout(services ...string) {
	n.Stop()
	n.Restart(n.listen, func(cfg *node.Config) { cfg.DisabledServices = services })
}

func (n *agingNode) call(target, format string, args ...any) string {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodPost, "http://"+n.aws, strings.NewReader(fmt.Sprintf(format, args...)))
	if err != nil {
		n.t.Fatal(err)
	}
	req.Header.Set("X-Amz-Target", target)
	req.Header.Set("Content-Type", "application/x-amz-json-1.1")
	if strings.HasPrefix(target, "DynamoDB") {
		req.Header.Set("Content-Type", "application/x-amz-json-1.0")
	}
	resp, err := testnet.HTTPClient(n.t).Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		n.t.Fatalf("%s: %s %s: %v", target, resp.Status, body, err)
	}
	return string(body)
}

// put returns the sequence number of a new record in the shard with the lowest hash keys.
func (n *agingNode) put(name string) string {
	n.t.Helper()
	var put struct{ SequenceNumber string }
	response := n.call("Kinesis_20131202.PutRecord", `{"StreamName":%q,"PartitionKey":"k","ExplicitHashKey":"0","Data":"e30="}`, name)
	if err := json.Unmarshal([]byte(response), &put); err != nil {
		n.t.Fatal(err)
	}
	return put.SequenceNumber
}

// leaseTable creates the table of a KCL application, with a checkpoint for each shard unless it is empty.
func (n *agingNode) leaseTable(name, keyPrefix string, checkpoints ...string) {
	n.t.Helper()
	n.call("DynamoDB_20120810.CreateTable", `{"TableName":%q,"BillingMode":"PAY_PER_REQUEST","KeySchema":[{"AttributeName":"leaseKey","KeyType":"HASH"}],
		"AttributeDefinitions":[{"AttributeName":"leaseKey","AttributeType":"S"}]}`, name)
	for i, checkpoint := range checkpoints {
		if checkpoint != "" {
			n.call("DynamoDB_20120810.PutItem", `{"TableName":%q,"Item":{"leaseKey":{"S":%q},"checkpoint":{"S":%q}}}`,
				name, keyPrefix+stream.ShardName(uint32(i)), checkpoint)
		}
	}
}

// wantOvertaken checks the subjects of the alarms about expired records, and that each message has a text.
func wantOvertaken(t *testing.T, when, text string, subjects ...string) {
	t.Helper()
	if got, _ := overtakenReaders(t); !slices.Equal(got, subjects) {
		t.Fatalf("%s, the overtaken readers are %q, want %q", when, got, subjects)
	}
	for _, f := range clusterNow(t).Findings {
		if f.Kind == "expired_unread" && !strings.Contains(f.Seen, text) {
			t.Errorf("%s, the alarm %q lacks %q", when, f.Seen, text)
		}
	}
}

func TestRetentionOvertakesReadersOfDisabledServices(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startAgingNode(t)
		// The sequence numbers of streams that are created in one second look alike.
		mustRun(t, "stream create twin --shards 1", "stream create s --shards 1", "stream create o --mode on-demand",
			"function trigger set f s", "delivery create d --from s --to lake --buffer-for 0s", "queue create q --stream o")
		n.put("twin")
		read := n.put("s")
		n.world.awaitCall(t, "f")
		time.Sleep(5 * time.Second) // until the readers have stored their checkpoints

		// The unread record is in a shard that no reader has been assigned.
		n.restartWithout("delivery", "functions")
		n.skip(time.Hour)
		n.call("Kinesis_20131202.SplitShard", `{"StreamName":"s","ShardToSplit":"shardId-000000000000","NewStartingHashKey":"1000"}`)
		time.Sleep(time.Second)
		unread := n.put("s")
		n.put("o")
		n.put("twin")
		mustRun(t, "queue create later --stream o")
		n.leaseTable("stuck", "", read)
		n.leaseTable("multi", "000000000000:s:946684800:", read)
		n.leaseTable("at-latest", "", "LATEST")
		n.skip(9 * time.Hour)
		n.leaseTable("finished", "", "", n.put("s"), "TRIM_HORIZON") // the put also closes the segment
		n.leaseTable("behind", "", "SHARD_END", unread)

		n.restartWithout("delivery", "functions", "queues", "tables")
		n.skip(14*time.Hour - 3*time.Minute)
		time.Sleep(67 * time.Second)
		wantOvertaken(t, "before anything has expired", "")

		// The trimmer removes the record before the next check.
		n.skip(time.Hour + 3*time.Minute)
		time.Sleep(time.Minute)
		want := []string{"KCL application multi on s", "KCL application stuck on s", "delivery stream d on s", "queue q on o", "trigger f on s"}
		wantOvertaken(t, "after a day", "they arrived between 2000-01-01T01:00:", want...)
		if out := statusOutput(t); !strings.Contains(out, "service queues is disabled on every node") {
			t.Errorf("the status:\n%s", out)
		}
		n.restartWithout()
		wantOvertaken(t, "after a restart", "retention has expired records of stream", want...)
		n.skip(11 * time.Minute) // the expired parent then counts as finished
		n.world.awaitCall(t, "f")
		time.Sleep(time.Minute)

		// The applications stay behind and lose the last record. The queue stays behind too, but has no more to lose.
		n.skip(10 * time.Hour)
		time.Sleep(time.Minute)
		n.skip(15 * time.Hour)
		wantOvertaken(t, "a day after the first loss", "", "KCL application behind on s", "KCL application multi on s", "KCL application stuck on s")
		n.skip(10 * time.Hour)
		time.Sleep(time.Minute)
		wantOvertaken(t, "a day after the last loss", "")
	})
}

func TestLeasesThatCannotBeCheckedAreReported(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ring := filepath.Join(t.TempDir(), "ring.json")
		setenv(t, "RUNNEL_KEYRING", ring)
		mustRun(t, "keyring create --alias k")
		keys, err := keyring.Open(ring, nil)
		if err != nil {
			t.Fatal(err)
		}
		n := startAgingNode(t, func(cfg *node.Config) { cfg.Keys = keys })
		encryptedTable := func(name, checkpoint string) {
			n.leaseTable(name, "")
			n.call("DynamoDB_20120810.UpdateTable", `{"TableName":%q,"SSESpecification":{"Enabled":true,"KMSMasterKeyId":"alias/k"}}`, name)
			n.call("DynamoDB_20120810.PutItem", `{"TableName":%q,"Item":{"leaseKey":{"S":"shardId-000000000000"},"checkpoint":{"S":%q}}}`, name, checkpoint)
		}
		mustRun(t, "stream create s --shards 1", "stream create no-kcl --shards 1")
		n.put("no-kcl")
		encryptedTable("behind", n.put("s"))
		n.leaseTable("latest", "000000000000:s:946684800:", "LATEST")
		n.skip(24*time.Hour - 4*time.Minute) // the leases are listed once records are about to expire
		time.Sleep(time.Minute)
		encryptedTable("done", n.put("s"))
		time.Sleep(time.Minute)
		mustRun(t, "keyring disable alias/k")
		n.skip(time.Hour)
		time.Sleep(time.Minute)
		wantOvertaken(t, "before an unchecked record has expired", "")

		// The last checkpoint that could be read shows that one application has finished.
		n.skip(24 * time.Hour)
		time.Sleep(time.Minute)
		const text = "retention has expired records of stream s, and it could not be determined whether KCL application "
		wantOvertaken(t, "after a day", text, "KCL application behind on s (unchecked)", "KCL application latest on s (unchecked)")
		for _, cause := range []string{"its lease table cannot be read (KMS key disabled error: table behind", "such as at LATEST"} {
			if out := fmt.Sprint(clusterNow(t).Findings); !strings.Contains(out, cause) {
				t.Errorf("the alarms lack %q: %s", cause, out)
			}
		}

		// A restart forgets the checkpoints, but not the streams of single-stream tables.
		n.restartWithout()
		n.put("s")
		n.skip(25 * time.Hour)
		time.Sleep(time.Minute)
		wantOvertaken(t, "after a restart", text, "KCL application behind on s (unchecked)", "KCL application done on s (unchecked)")
	})
}

func TestReaderThatResumesBeforeACheckIsReported(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startAgingNode(t)
		mustRun(t, "stream create s --shards 1", "delivery create d --from s --to lake --buffer-for 0s", putOne)
		time.Sleep(10 * time.Second)
		mustRun(t, "delivery pause d", putOne)
		n.skip(time.Hour)
		mustRun(t, putOne)
		n.skip(23*time.Hour + time.Minute)
		mustRun(t, "delivery resume d", "function trigger set new s --from horizon")
		n.world.awaitCall(t, "new")
		time.Sleep(2 * time.Minute)
		wantOvertaken(t, "after the resumption", "retention has expired", "delivery stream d on s")
	})
}

func TestNearlyFullDiskReportsUndeliveredDirectPuts(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startAgingNode(t)
		mustRun(t, "delivery create d --to lake --buffer-for 0s", "delivery create fine --to lake --buffer-for 0s", "delivery pause d")
		for _, name := range []string{"d", "fine"} {
			n.call("Firehose_20150804.PutRecord", `{"DeliveryStreamName":%q,"Record":{"Data":"eA=="}}`, name)
		}
		time.Sleep(35 * time.Second) // the trimmer starts to count its quiet time
		n.skip(25 * time.Hour)
		time.Sleep(time.Minute)
		wantOvertaken(t, "while the disk has room", "")
		n.disk.UsedBytes.Store(n.disk.TotalBytes * 85 / 100)
		time.Sleep(time.Minute)
		n.restartWithout()
		wantOvertaken(t, "on a nearly full disk", "less than a fifth free has expired direct puts", "delivery stream d")
	})
}
