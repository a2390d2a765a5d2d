package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/internal/testenv"
	"github.com/runnel-io/runnel/internal/testnet"
	"github.com/runnel-io/runnel/node"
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
}

func startCountedNode(t *testing.T, protocol string, quotas bool) *countedNode {
	t.Helper()
	aws, admin := testnet.Listen(t), testnet.Listen(t)
	startTestNodes(t, 1, func(cfg *node.Config) { cfg.HTTP, cfg.Admin, cfg.Broker.Quotas = aws, admin, quotas })
	return &countedNode{t, admin.Addr().String(), fmt.Sprintf("--protocol %s --http %s", protocol, aws.Addr()), quotas}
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
	if testnet.Simulated(n.t) {
		n.want(stream, "read_throttled_calls", read.Rejected, readers)
	} else if counted := n.counter(stream, "read_throttled_calls"); counted < read.Rejected || read.Rejected < counted/2 {
		// On a busy machine, one reader can be throttled many times while the other starts.
		n.t.Errorf("%s: the report has %d throttled reads, and the node %d", stream, read.Rejected, counted)
	}
	if want := n.quotas && stream != "fanout"; (read.Rejected > 0) != want && (testnet.Simulated(n.t) || !want) {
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
