package main

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// postAWS makes an unsigned call and returns the body of the response.
func postAWS(t *testing.T, addr, target, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+addr, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-amz-json-1.1")
	req.Header.Set("X-Amz-Target", target)
	resp, err := testnet.HTTPClient(t).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// wantPuts waits until every kind of put through a node is stored or, unless reason is empty, is
// rejected with that reason.
func wantPuts(t *testing.T, n *testcluster.Node, aws, reason string) {
	t.Helper()
	for _, put := range []struct{ target, body, stored string }{
		{"Kinesis_20131202.PutRecord", `{"StreamName":"s","PartitionKey":"k","Data":"eA=="}`, "SequenceNumber"},
		{"Kinesis_20131202.PutRecords", `{"StreamName":"s","Records":[{"PartitionKey":"k","Data":"eA=="}]}`, "SequenceNumber"},
		{"Firehose_20150804.PutRecord", `{"DeliveryStreamName":"d","Record":{"Data":"eA=="}}`, "RecordId"},
		{"Firehose_20150804.PutRecordBatch", `{"DeliveryStreamName":"d","Records":[{"Data":"eA=="}]}`, "RecordId"},
	} {
		testenv.EventuallyNoError(t, put.target, func() error {
			if got := postAWS(t, aws, put.target, put.body); !strings.Contains(got, cmp.Or(reason, put.stored)) {
				return fmt.Errorf("got %s, want %q", got, cmp.Or(reason, put.stored))
			}
			return nil
		})
	}
	_, err := n.Client(t).Put(t.Context(), "s", client.Record{PartitionKey: "k"})
	if (err == nil) != (reason == "") || !strings.Contains(fmt.Sprint(err), reason) {
		t.Errorf("a put over gRPC returned %v, want %q", err, reason)
	}
	testenv.EventuallyNoError(t, "a key-value write", func() error {
		_, err := n.KV().Commit(t.Context(), "test", kv.Txn{Emit: []kv.Event{{Stream: "s", PartitionKey: "k", Data: []byte("x")}}})
		if got := fmt.Sprint(err); (err == nil) != (reason == "") || !strings.Contains(got, reason) {
			return fmt.Errorf("got %s, want %q", got, reason)
		}
		return nil
	})
	if _, err := n.KV().Commit(t.Context(), "test", kv.Txn{DeleteRanges: []kv.Range{{}}}); err != nil {
		t.Errorf("a key-value deletion: %v", err)
	}
}

func TestFullDisks(t *testing.T) {
	t.Parallel()
	const total = 100 << 30
	const almostFull = total - total/20 - 1000 // a rejected put leaves some bytes above the reserve
	for name, c := range map[string]struct {
		nodes, full int
		reason      string
	}{
		"standalone": {1, 1, "the disk is full"},
		"minority":   {3, 1, ""},
		"followers":  {3, 2, "the disk is full on 2 of the 3 nodes"},
		"all":        {3, 3, "the disk is full"},
	} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				var disks []*faultfs.Sized
				var aws []string
				world := newOutside(t)
				nodes := startTestNodes(t, c.nodes, func(cfg *node.Config) {
					world.connect(cfg)
					disk := &faultfs.Sized{FS: storage.NewCrashableMem(), TotalBytes: total}
					cfg.FS, cfg.HTTP, cfg.Auth = disk, testnet.Listen(t), auth.Off
					disks, aws = append(disks, disk), append(aws, cfg.HTTP.Addr().String())
				})
				mustRun(t, "stream create s", "stream create old", "delivery create d --to lake")
				wantPuts(t, nodes[0], aws[0], "")
				for _, disk := range disks[:c.full] {
					disk.UsedBytes.Store(almostFull)
				}
				awaitAlarms(t, slices.Repeat([]health.Kind{health.DiskFull}, c.full)...)
				for i, n := range nodes { // at most one leads, and the others forward
					wantPuts(t, n, aws[i], c.reason)
				}
				if out := statusOutput(t); strings.Contains(out, "REJECTING records: the disk is full") != (c.reason != "") {
					t.Errorf("the status:\n%s", out)
				}

				mustRun(t, "stream delete old") // as the remedy says
				for _, disk := range disks {
					disk.UsedBytes.Store(0)
				}
				awaitAlarms(t)
				wantPuts(t, nodes[0], aws[0], "")
			})
		})
	}
}

func TestStatusOfAFullDiskBesideALostNode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const total = 100 << 30
		var disks []*faultfs.Sized
		nodes := startTestNodes(t, 3, func(cfg *node.Config) {
			disk := &faultfs.Sized{FS: storage.NewCrashableMem(), TotalBytes: total}
			cfg.FS, disks = disk, append(disks, disk)
		})
		mustRun(t, "stream create s")
		nodes[2].Stop()
		disks[1].UsedBytes.Store(total - total/20)
		time.Sleep(10 * time.Second)
		if out := statusOutput(t); !strings.Contains(out, "REJECTING records: the disk is full") {
			t.Errorf("the status:\n%s", out)
		}
	})
}
