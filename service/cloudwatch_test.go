package service_test

import (
	"context"
	"encoding/xml"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service/metricsvc"
	"github.com/runnel-io/runnel/stream"
)

const (
	cloudWatchAction = "/?Version=2010-08-01&Action="
	customMetric     = "Namespace=app&MetricName=m"
	incomingRecords  = "Namespace=AWS/Kinesis&MetricName=IncomingRecords&Dimensions.member.1.Name=StreamName&Dimensions.member.1.Value=s"
	releasedFormat   = metadata.VersionKinds - 1
)

var oneRecord = []broker.PutRecord{{PartitionKey: "k", Data: make([]byte, 200)}}

func supports(version uint32) func(*node.Config) {
	return func(cfg *node.Config) { cfg.Broker.Supports = version }
}

// upgraded restarts a node of the released format with support for the key-value store.
func upgraded(t *testing.T, old *testcluster.Node) *testNode {
	n := &testNode{t: t, Node: old}
	n.Stop()
	n.Restart(supports(metadata.VersionKinds), n.serveAWS)
	return n
}

func retryUntilOK(t *testing.T, f func(context.Context) error) {
	t.Helper()
	testenv.EventuallyNoError(t, "the call succeeds", func() error { return f(t.Context()) })
}

func (n *testNode) putSample() {
	n.expect(n.request("GET", n.url+cloudWatchAction+"PutMetricData&Namespace=app&MetricData.member.1.MetricName=m&MetricData.member.1.Value=1", ""), 200, "")
}

// putRecord has one put into the stream "s" acknowledged.
func (n *testNode) putRecord() {
	n.t.Helper()
	if results, err := n.Broker().Put(n.t.Context(), "s", oneRecord); err != nil || results[0].Err != nil {
		n.t.Fatal(results, err)
	}
}

// awaitSum waits until a metric has a sum, and is partial for a reason that begins with gap or else complete.
func (n *testNode) awaitSum(metric string, sum float64, gap string) {
	n.t.Helper()
	at := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339) }
	url := n.url + cloudWatchAction + "GetMetricStatistics&Statistics.member.1=Sum&Period=86400&StartTime=" + at(-time.Hour) + "&EndTime=" + at(time.Hour) + "&" + metric
	retryUntilOK(n.t, func(context.Context) error {
		response, err := testnet.HTTPClient(n.t).Do(n.request("GET", url, ""))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		var got struct {
			Label string  `xml:"GetMetricStatisticsResult>Label"`
			Sum   float64 `xml:"GetMetricStatisticsResult>Datapoints>member>Sum"`
		}
		err = xml.NewDecoder(response.Body).Decode(&got)
		if _, reason, partial := strings.Cut(got.Label, "(partial: "); got.Sum != sum || partial != (gap != "") || !strings.HasPrefix(reason, gap) {
			return fmt.Errorf("%s: %s %+v, want %v and %q", metric, response.Status, got, sum, gap)
		}
		return err
	})
}

func TestStreamMetricsLeaveTheFormatAlone(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := upgraded(t, testcluster.Start(t, broker.Config{}, supports(releasedFormat)))
		testcluster.Create(t, n.Client(t), "s", 1)
		n.putRecord()
		n.awaitSum(incomingRecords, 1, "")
		n.expect(n.request("GET", n.url+cloudWatchAction+"ListMetrics", ""), 200, "IncomingBytes")
		n.Stop()
		n.Restart(n.serveAWS)
		if version := n.Broker().Topology().Version; version != releasedFormat {
			t.Errorf("the format version is %d", version)
		}
	})
}

func TestMetricsOnThreeNodes(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var nodes []*testNode
		for _, old := range testcluster.StartCluster(t, 3, supports(releasedFormat)) {
			nodes = append(nodes, upgraded(t, old))
		}
		first, last := nodes[0], nodes[2]
		testcluster.Create(t, first.Client(t), "s", 1)
		for _, n := range nodes {
			n.putRecord() // two of the three are forwarded
			n.putSample() // before the cluster is finalized
		}
		for _, n := range nodes {
			n.awaitSum(incomingRecords, 3, "")
			n.awaitSum(customMetric, 3, "")
		}

		if err := first.Broker().Change(t.Context(), broker.Change{Op: broker.ChangeFinalize, Version: metadata.VersionKinds}); err != nil {
			t.Fatal(err)
		}
		retryUntilOK(t, func(ctx context.Context) error {
			page, err := first.KV().Scan(ctx, "cloudwatch", kv.Query{Range: kv.Prefix([]byte("c"))})
			if err == nil && len(page.Items) != len(nodes) {
				err = fmt.Errorf("%d chunks are saved", len(page.Items))
			}
			return err
		})
		first.awaitSum(customMetric, 3, "") // each sample is now both in memory and in the store

		silent := "node " + last.ID() + " did not respond"
		last.Stop()
		first.awaitSum(incomingRecords, 2, silent)
		first.awaitSum(customMetric, 3, silent)
		first.expect(first.request("GET", first.url+cloudWatchAction+"ListMetrics&Namespace=AWS/Firehose", ""), 503, silent)
		first.expect(first.request("GET", first.url+cloudWatchAction+"ListMetrics&Namespace=AWS/Kinesis", ""), 200, "IncomingBytes")
		first.expect(first.request("GET", first.url+cloudWatchAction+"ListMetrics&Namespace=unused", ""), 200, "")
		last.Restart(last.serveAWS)
		last.putSample()
		last.awaitSum(incomingRecords, 2, "not every node has its samples")
		first.awaitSum(customMetric, 4, "")
	})
}

func TestIncompleteMetricListingIsLogged(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var logged lockedBuffer
		nodes := testcluster.StartCluster(t, 3)
		n, last := &testNode{t: t, Node: nodes[0]}, nodes[2]
		n.Stop()
		n.Restart(n.serveAWS, func(cfg *node.Config) { cfg.Logger = slog.New(slog.NewTextHandler(&logged, nil)) })
		testcluster.Create(t, n.Client(t), "s", 1)
		n.putRecord()
		n.awaitSum(incomingRecords, 1, "")
		warning := "part=cloudwatch nodes=[" + last.ID() + "]"
		list := func(when string, wantWarnings int) {
			t.Helper()
			n.expect(n.request("GET", n.url+cloudWatchAction+"ListMetrics", ""), 200, "IncomingBytes")
			if got := strings.Count(logged.String(), warning); got != wantWarnings {
				t.Fatalf("%s, the log has %d warnings, want %d:\n%s", when, got, wantWarnings, logged.String())
			}
		}
		list("while all nodes respond", 0)
		last.Stop()
		list("while a node is down", 1)
		list("after a second listing", 1)
		time.Sleep(time.Minute)
		list("a minute later", 2)
	})
}

// BenchmarkMeterOnPuts reports the rate of puts that pass a second meter, relative to those that pass only
// the node's own. Single records without a network are the worst case.
//
//	go test -run '^$' -bench MeterOnPuts -benchtime 100x ./service
func BenchmarkMeterOnPuts(b *testing.B) {
	n := testcluster.Start(b, broker.Config{}, func(cfg *node.Config) { cfg.DataDir = b.TempDir() })
	testcluster.Create(b, n.Client(b), "s", 4)
	second := metricsvc.NewRecorder(cluster.New(cluster.Config{}, cluster.Deps{Metadata: metadata.New(metadata.Config{})}), stream.Realm{}, 0)
	round := func(metered bool) float64 {
		var callers sync.WaitGroup
		begun := time.Now()
		for range 64 {
			callers.Go(func() {
				for range 20 {
					results, err := n.Broker().Put(b.Context(), "s", oneRecord)
					if err != nil || results[0].Err != nil {
						b.Error(results, err)
						return
					}
					if metered {
						second.StreamPut("s", oneRecord, results, nil)
					}
				}
			})
		}
		callers.Wait()
		return time.Since(begun).Seconds()
	}
	var ratios []float64
	for b.Loop() {
		before, metered, after := round(false), round(true)+round(true), round(false) // cancels drift
		ratios = append(ratios, (before+after)/metered)
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "ratio")
}
