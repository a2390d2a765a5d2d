package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/objectstore"
)

// countedLoads put batches of 1.2 MB into one shard, so that the quota always rejects a part. Their
// pollers do not rest, so that the read quota rejects some too.
var countedLoads = []struct {
	name, flags string
	readers     int64
}{
	{name: "produce"},
	{name: "mixed", flags: "--readers 2 --idle 10ms", readers: 2},
	{name: "fanout", flags: "--readers 2", readers: 2},
	{name: "queue", flags: "--receivers 2", readers: 1},
	{name: "verify"},
}

// TestBenchMatchesTheNodesCounters compares each command's report with the node's metrics. The AWS
// protocol needs real sockets, so it runs in real time, in the integration tier.
func TestBenchMatchesTheNodesCounters(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"grpc", "json"} {
		for _, quotas := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, quotas %v", protocol, quotas), func(t *testing.T) {
				t.Parallel()
				test := func(t *testing.T) {
					n := startCountedNode(t, protocol, quotas)
					n.checkLoads()
					if protocol == "grpc" {
						n.checkProducer()
						n.checkGroup()
						n.checkDelivery()
					} else { // a replay that nothing throttles would stop the simulated clock
						n.checkConsume(protocol)
						n.checkConsume("grpc")
					}
				}
				if protocol == "grpc" {
					testnet.Simulate(t, test)
				} else {
					testenv.IntegrationOnly(t)
					test(t)
				}
			})
		}
	}
}

type countedNode struct {
	t            *testing.T
	admin, flags string
	quotas       bool
	node         *testcluster.Node
	store        string // the directory of its buckets
}

func startCountedNode(t *testing.T, protocol string, quotas bool) *countedNode {
	t.Helper()
	aws, admin := testnet.Listen(t), testnet.Listen(t)
	buckets, err := objectstore.Open(t.Context(), objectstore.Config{Location: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(buckets.Dir(), "lake"), 0o700); err != nil {
		t.Fatal(err)
	}
	nodes := startTestNodes(t, 1, func(cfg *node.Config) {
		cfg.HTTP, cfg.Admin, cfg.Broker.Quotas, cfg.Delivery.Buckets = aws, admin, quotas, buckets.Bucket
	})
	return &countedNode{
		t: t, admin: admin.Addr().String(), flags: fmt.Sprintf("--protocol %s --http %s", protocol, aws.Addr()),
		quotas: quotas, node: nodes[0], store: buckets.Dir(),
	}
}

// bench runs a load, and checks that no flow is counted for longer than the command ran.
func (n *countedNode) bench(command string) *figures.Report {
	n.t.Helper()
	began := time.Now()
	out := must(n.t, "", strings.Fields("bench "+command+" --output json "+n.flags)...)
	r, err := figures.Read(strings.NewReader(out))
	if err != nil {
		n.t.Fatal(err)
	}
	for _, f := range []*figures.Flow{r.Put, r.Read} {
		if f != nil && (f.Legacy || f.Seconds > time.Since(began).Seconds()+0.001) {
			n.t.Errorf("%s: counted for %v s of %v", command, f.Seconds, time.Since(began))
		}
	}
	return r
}

// counter returns the sum of a shard metric over a stream.
func (n *countedNode) counter(stream, name string) (sum int64) {
	n.t.Helper()
	for _, s := range metricsAt(n.t, n.admin)["runnel_shard_"+name+"_total"] {
		if s.Labels["stream"] == stream {
			sum += int64(s.Value)
		}
	}
	return sum
}

// want checks a figure. The node may be ahead by slack: the calls that were under way at the end.
func (n *countedNode) want(stream, name string, reported, slack int64) {
	n.t.Helper()
	if counted := n.counter(stream, name); counted < reported || counted > reported+slack {
		n.t.Errorf("%s: the report has %d for %s, and the node %d", stream, reported, name, counted)
	}
}

func (n *countedNode) checkLoads() {
	t := n.t
	for _, l := range countedLoads {
		mode := "--shards 1"
		if l.name == "queue" {
			mode = "--mode on-demand"
		}
		must(t, "", strings.Fields("stream create "+l.name+" "+mode)...)
		r := n.bench(l.name + " --stream " + l.name + " --duration 1s --rate 24 --batch 12 --size 100000 --keys hot:1 " + l.flags)
		n.want(l.name, "in_records", r.Put.Records, 0)
		n.want(l.name, "in_bytes", r.Put.Bytes, 0)
		n.want(l.name, "write_throttled_records", r.Put.Rejected, 0)
		if p := r.Put; p.Records+p.Rejected+p.Missed != 24 || (p.Rejected > 0) != n.quotas || p.Seconds < 1 {
			t.Errorf("%s: of 24 records, %d were stored, %d rejected and %d not sent in %v s", l.name, p.Records, p.Rejected, p.Missed, p.Seconds)
		}
		if l.readers > 0 && (r.Read.Records != l.readers*r.Put.Records || r.Read.Unread != 0 || r.Read.Seconds < r.Put.Seconds) {
			t.Errorf("%s: read %d records of %d in %v s, and left %d", l.name, r.Read.Records, r.Put.Records, r.Read.Seconds, r.Read.Unread)
		}
		switch l.name {
		case "mixed", "fanout":
			n.want(l.name, "out_records", r.Read.Records, 0)
			n.want(l.name, "out_bytes", r.Read.Bytes, 0)
			n.checkThrottledReads(l.name, r.Read, l.readers)
		case "verify": // it reads everything once more
			n.want(l.name, "out_records", r.Checked.Served, r.Put.Records)
		}
	}
}

func (n *countedNode) checkThrottledReads(stream string, read *figures.Flow, readers int64) {
	if subscribes := stream == "fanout" || stream == "group"; read.FailuresUncounted != subscribes {
		n.t.Errorf("%s: failed reads are marked as uncounted: %v", stream, read.FailuresUncounted)
	}
	polls := read.Rejected - read.Errors["ThroughputExceeded (iterator)"] // the shard's counter has only polls
	if testnet.Simulated(n.t) {
		n.want(stream, "read_throttled_calls", polls, readers)
	} else if counted := n.counter(stream, "read_throttled_calls"); counted < polls || polls < counted/2 {
		// On a busy machine, one reader can be throttled many times while the other starts.
		n.t.Errorf("%s: the report has %d throttled reads, and the node %d", stream, polls, counted)
	}
	if want := n.quotas && !read.FailuresUncounted; (read.Rejected > 0) != want && (testnet.Simulated(n.t) || !want) {
		n.t.Errorf("%s: %d reads were throttled", stream, read.Rejected)
	}
}

// checkConsume replays a stream that no reader has touched.
func (n *countedNode) checkConsume(protocol string) {
	stream := "consume-" + protocol
	must(n.t, "", "stream", "create", stream, "--shards", "1")
	must(n.t, "a\nb\nc\n", "put", stream, "--random-key")
	n.flags += " --protocol " + protocol
	r := n.bench("consume --duration 2s --readers 2 --stream " + stream)
	n.want(stream, "out_records", r.Read.Records, 2*n.counter(stream, "in_records"))
	n.want(stream, "out_bytes", r.Read.Bytes, 2*n.counter(stream, "in_bytes"))
	n.checkThrottledReads(stream, r.Read, 2)
	if protocol == "json" { // only the AWS API counts requests for iterators
		var counted int64
		for _, s := range metricsAt(n.t, n.admin)["runnel_aws_requests_total"] {
			if s.Labels["operation"] == "GetShardIterator" && s.Labels["code"] != "OK" {
				counted += int64(s.Value)
			}
		}
		if reported := r.Read.Errors["ThroughputExceeded (iterator)"]; counted < reported || counted > reported+2 {
			n.t.Errorf("consume: the report has %d throttled requests for an iterator, and the node %d", reported, counted)
		}
	}
	if r.Read.Records == 0 || r.Read.Seconds < 2 {
		n.t.Errorf("consume read %d records in %v s", r.Read.Records, r.Read.Seconds)
	}
}

func (n *countedNode) checkProducer() {
	must(n.t, "", "stream", "create", "producer", "--shards", "1")
	r := n.bench("produce --producer --stream producer --duration 1s --rate 40 --size 100000")
	n.want("producer", "in_records", r.Put.Records, 0)
	n.want("producer", "in_bytes", r.Put.Bytes, 0)
	n.want("producer", "write_throttled_records", r.Put.Retried, 0)
	// 4 MB need more than two seconds of the quota, after the burst.
	if p := r.Put; p.Records != 40 || (p.Retried > 0) != n.quotas || n.quotas && p.Seconds < 2.5 {
		n.t.Errorf("the producer stored %d records with %d retries in %v s", p.Records, p.Retried, p.Seconds)
	}
}

// checkGroup exceeds the quota with small records, which fit into a member's flow-control window.
// The node counts records again that it had to hold back for lack of credit.
func (n *countedNode) checkGroup() {
	must(n.t, "", "stream", "create", "group", "--shards", "1")
	r := n.bench("group --stream group --duration 1s --rate 2400 --batch 400 --size 20")
	n.want("group", "in_records", r.Put.Records, 0)
	n.want("group", "in_bytes", r.Put.Bytes, 0)
	n.want("group", "write_throttled_records", r.Put.Rejected, 0)
	n.want("group", "out_records", r.Read.Records, 0)
	n.want("group", "out_bytes", r.Read.Bytes, 0)
	n.checkThrottledReads("group", r.Read, 0)
	if r.Put.Records+r.Put.Rejected != 2400 || (r.Put.Rejected > 0) != n.quotas || r.Read.Records != r.Put.Records || r.Read.Unread != 0 {
		n.t.Errorf("group: put %+v, read %+v", r.Put.Summary(), r.Read.Summary())
	}
}

// checkDelivery loads an existing delivery stream, whose counters outlast the load.
func (n *countedNode) checkDelivery() {
	t, c := n.t, n.node.Client(n.t)
	must(t, "", "stream", "create", "source", "--shards", "1")
	if err := c.CreateDelivery(t.Context(), "archive", "source", client.Bucket{Name: "lake", BufferMiB: 1, BufferFor: time.Second}); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * time.Second) // of simulated time, in which it becomes active
	r := n.bench("delivery --delivery archive --duration 1s --rate 24 --batch 12 --size 100000 --object-store " + n.store)
	n.want("source", "in_records", r.Put.Records, 0)
	n.want("source", "in_bytes", r.Put.Bytes, 0)
	n.want("source", "write_throttled_records", r.Put.Rejected, 0)
	if r.Put.Records+r.Put.Rejected != 24 || (r.Put.Rejected > 0) != n.quotas || r.Read.Records != r.Put.Records || r.Read.Bytes != r.Put.Bytes || !r.Read.FailuresUncounted {
		t.Errorf("delivery: put %+v, read %+v", r.Put.Summary(), r.Read.Summary())
	}
	reported := map[string]int64{"records": r.Read.Records}
	for _, total := range r.Totals {
		reported[total.Name] = total.Value
	}
	metrics := metricsAt(t, n.admin)
	for figure, name := range map[string]string{"records": "records", "objects": "batches", "bytes before compression": "bytes"} {
		if counted := metrics["runnel_delivery_"+name+"_total"]; len(counted) != 1 || int64(counted[0].Value) != reported[figure] {
			t.Errorf("delivery: the report has %d %s, and the node %v", reported[figure], figure, counted)
		}
	}
}
