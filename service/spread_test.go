//go:build integration

package service_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// spreadNodes is the cluster's final size. The store grows from the fifth node on.
var spreadNodes = testenv.Size(5, 6)

// spreadWork is a SQL application for each node. They copy the stream "s" into a stream each, with a queue on each of those.
type spreadWork struct {
	t        *testing.T
	c        *client.Client
	puts     int
	received []map[string]int // how often each queue has delivered a record
}

func (w *spreadWork) create(n *testNode) {
	const arn, role = "arn:aws:kinesis:us-east-1:000000000000:stream/", `"RoleARN": "arn:aws:iam::000000000000:role/r"`
	testcluster.Create(w.t, w.c, "s", 1)
	for i := range w.received {
		name := fmt.Sprint("w", i)
		w.received[i] = map[string]int{}
		must(w.t, w.c.CreateStream(w.t.Context(), name, client.StreamSpec{Mode: client.OnDemand}))
		time.Sleep(time.Second)
		n.expect(n.target("KinesisAnalytics_20150814.CreateApplication", "1.1", `{"ApplicationName": "`+name+`",
			"ApplicationCode": "CREATE STREAM O (N INTEGER); CREATE PUMP P AS INSERT INTO O SELECT STREAM N FROM I_001;",
			"Inputs": [{"NamePrefix": "I", "KinesisStreamsInput": {"ResourceARN": "`+arn+`s", `+role+`}, "InputSchema": {
				"RecordFormat": {"RecordFormatType": "JSON", "MappingParameters": {"JSONMappingParameters": {"RecordRowPath": "$"}}},
				"RecordColumns": [{"Name": "N", "SqlType": "INTEGER", "Mapping": "$.N"}]}}],
			"Outputs": [{"Name": "O", "KinesisStreamsOutput": {"ResourceARN": "`+arn+name+`", `+role+`}, "DestinationSchema": {"RecordFormatType": "JSON"}}]}`), 200, "")
		n.expect(n.target("Kinesis_20131202.CreateQueue", "1.1", `{"QueueName": "`+name+`", "StreamConfigurationList": [{"StreamARN": "`+arn+name+`"}]}`), 200, "")
		_, err := w.c.SQL().StartApplication(w.t.Context(), &runnelv1.StartApplicationRequest{
			Application: name, From: &runnelv1.SqlPosition{Kind: runnelv1.SqlPosition_KIND_TRIM_HORIZON},
		})
		must(w.t, err)
	}
	// Queues get one of 16 partitions at random, so there may have to be more queues than nodes.
	w.run(time.Second)
	for i := 0; len(w.queuePartitions(n.Node)) < spreadNodes; i++ {
		name := fmt.Sprint("extra", i)
		n.expect(n.target("Kinesis_20131202.CreateQueue", "1.1", fmt.Sprintf(`{"QueueName": %q, "StreamConfigurationList": [{"StreamARN": "%sw%d"}]}`, name, arn, i%spreadNodes)), 200, "")
		w.run(time.Second)
		_, err := w.c.Queues().ReceiveQueueRecords(w.t.Context(), &runnelv1.ReceiveQueueRecordsRequest{Queue: name, Limit: 1, WaitMs: 1000})
		must(w.t, err)
	}
}

func (w *spreadWork) queuePartitions(n *testcluster.Node) (used []kv.Partition) {
	for i := range 16 {
		p := kv.Partition(fmt.Sprint("queues/", i))
		page, err := n.KV().Scan(w.t.Context(), p, kv.Query{MaxItems: 1})
		must(w.t, err)
		if len(page.Items) > 0 {
			used = append(used, p)
		}
	}
	return used
}

// run puts a record and polls the queues, twice a second.
func (w *spreadWork) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		w.puts++
		_, err := w.c.Put(w.t.Context(), "s", client.Record{PartitionKey: "k", Data: fmt.Appendf(nil, `{"N":%d}`, w.puts)})
		must(w.t, err)
		w.receive()
	}
}

func (w *spreadWork) receive() {
	for i, seen := range w.received {
		got, err := w.c.Queues().ReceiveQueueRecords(w.t.Context(), &runnelv1.ReceiveQueueRecordsRequest{
			Queue: fmt.Sprint("w", i), Limit: 10, WaitMs: 20, VisibilityTimeoutSeconds: new(uint32(3600)),
		})
		must(w.t, err)
		for _, r := range got.GetRecords() {
			seen[strings.TrimSpace(string(r.GetData()))]++
		}
	}
}

// busyNodes returns how many nodes run an application, and how many lead a partition of the queues.
func (w *spreadWork) busyNodes(nodes []*testcluster.Node) (sql, queues int) {
	running, leading := map[string]bool{}, map[string]bool{}
	for i := range w.received {
		got, err := w.c.SQL().DescribeApplication(w.t.Context(), &runnelv1.DescribeApplicationRequest{Application: fmt.Sprint("w", i)})
		must(w.t, err)
		running[got.GetApplication().GetActivity().GetNode()] = true
	}
	delete(running, "")
	for _, p := range w.queuePartitions(nodes[0]) {
		for _, n := range nodes {
			if n.KV().Leads(p) {
				leading[n.ID()] = true
			}
		}
	}
	return len(running), len(leading)
}

// The cluster and its work begin in the format of the last release.
func TestExistingWorkSpreadsOverNewNodes(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		fenced := make(chan struct{}, 2) // a signal for each table's writer
		configure := func(cfg *node.Config) {
			cfg.Heap = 512 << 20
			cfg.Fault = func(at fault.Point, _ uint32) {
				if at == fault.KVFenced {
					wakeWriters(fenced)
				}
			}
		}
		nodes := testcluster.StartCluster(t, 3, configure, func(cfg *node.Config) { cfg.Broker.Supports = metadata.VersionJournal })
		first := &testNode{Node: nodes[0], t: t}
		for i := range nodes {
			n := nodes[len(nodes)-1-i]
			n.Stop()
			n.Restart(first.serveAWS, func(cfg *node.Config) { cfg.Broker.Supports = metadata.VersionRepair })
		}
		w := &spreadWork{t: t, c: first.Client(t), received: make([]map[string]int, spreadNodes)}
		w.create(first)
		newest := &testNode{t: t}
		for range spreadNodes - 3 {
			// Without authentication, a node ignores the region in a signature.
			newest.Node = first.StartPeer(configure, newest.serveAWS, func(cfg *node.Config) { cfg.Auth = auth.Form })
			nodes = append(nodes, newest.Node)
		}
		tables := []*spreadTable{
			{testNode: newest, region: "us-east-1", partition: "tables/home"},
			{testNode: newest, region: "eu-west-1", partition: "tables/000000000000/eu-west-1"},
		}
		for _, table := range tables {
			table.create()
		}
		w.run(testenv.Size(3*time.Second, 10*time.Second))
		if groups := first.Broker().Cluster().Groups(kv.Kind.ID); len(groups) != 4 {
			t.Fatalf("before finalize, the store has the groups %v", groups)
		}
		must(t, w.c.Finalize(t.Context(), metadata.VersionRepair))
		began := time.Now()
		var writers sync.WaitGroup
		defer writers.Wait()
		for _, table := range tables {
			writers.Go(func() { table.writeUntilMoved(fenced) })
		}
		for sql, queues := 0, 0; sql < spreadNodes || queues < spreadNodes; sql, queues = w.busyNodes(nodes) {
			if time.Since(began) > 2*time.Minute {
				t.Fatalf("%d nodes run applications, and %d run queues", sql, queues)
			}
			w.run(2 * time.Second)
		}
		t.Logf("the work has spread after %v", time.Since(began))
		w.run(3 * time.Second)
		writers.Wait()
		for _, table := range tables {
			retryUntilOK(t, func(ctx context.Context) error { return table.checkChanges(ctx, w.c) })
		}
		retryUntilOK(t, func(context.Context) error {
			w.receive()
			for i, seen := range w.received {
				for n := 1; n <= w.puts; n++ {
					if times := seen[fmt.Sprintf(`{"N":%d}`, n)]; times != 1 {
						return fmt.Errorf("queue %d delivered record %d of %d %d times", i, n, w.puts, times)
					}
				}
			}
			return nil
		})
	})
}
