//go:build faults

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// TestSlowLinks limits the bandwidth of one node, so that its links queue under the load.
func TestSlowLinks(t *testing.T) {
	s := foundSecured(t, nil)
	id := s.awaitHealth().id(2)
	load := s.startLoad()
	tc := processes.Program{Binary: "tc"}
	tc.MustRun(t, "qdisc", "add", "dev", port(2), "root", "tbf", "rate", "150kbit", "burst", "3000", "latency", "400ms")
	s.awaitAlarm(1, "node "+id+" is slow", "a round trip to other nodes takes")
	s.awaitAlert(time.Minute, "RunnelSlowNode")
	o, err := s.overview(1)
	for _, g := range o.Groups {
		if g.Leader == id {
			t.Errorf("the slow node leads group %d", g.ID)
		}
	}
	if err != nil {
		t.Error(err)
	}
	tc.MustRun(t, "qdisc", "del", "dev", port(2), "root")
	s.awaitHealth()
	load.verify()
}

// TestSaturationIsNotSlowness writes as fast as the cluster can take it. No node may be taken for slow or
// for unreachable. The stream is replaced for every GiB. In a long run the deleted streams, which are kept for
// undo, fill the disk, and the nodes must purge them before a put fails.
func TestSaturationIsNotSlowness(t *testing.T) {
	c := found(t, nil)
	c.create(shards)
	cl, written := c.connect(anyNode, client.WithRetry(client.RetryPolicy{Attempts: 10, Base: 50 * time.Millisecond, Max: time.Second})), 0
	length := time.Duration(size(t, "RUNNEL_SATURATION_SECONDS", 30)) * time.Second
	for begun := time.Now(); time.Since(begun) < length; written += 1024 {
		c.bulk(c.running(), 1024)
		if err := cl.DeleteStream(c.bounded(), otherStream); err != nil {
			t.Fatal(err)
		}
		testenv.EventuallyNoError(t, "the stream is created again", func() error {
			return cl.CreateStream(c.bounded(), otherStream, client.StreamSpec{Shards: shards})
		})
		if _, err := cl.WaitActive(c.bounded(), otherStream); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range c.running() {
		for _, event := range []string{"handed a group to a node", "calling a node through a relay", "this node is slow"} {
			if count := strings.Count(c.nodes[n].Log(), event); count > 0 {
				t.Errorf("node %d logged %q %d times", n, event, count)
			}
		}
	}
	t.Logf("MEASURED %d MiB in %v of saturating load", written, length)
	c.stop()
}

// TestCallsBesideAHungNode measures polls and puts through node 1 to the shards that it and node 2 lead,
// just before node 3 is frozen and during the election. The other shards get the same calls.
func TestCallsBesideAHungNode(t *testing.T) {
	const window = 2500 * time.Millisecond
	s := foundSecured(t, nil)
	wide, k := s.createStream("wide", 60), s.connectedKinesis(addr(1, awsPort), 500)
	var calm, beside []time.Duration
	for range size(t, "RUNNEL_FREEZES", 2) {
		s.awaitHealth()
		healthy := s.shardsNotLedBy("wide", 3)
		s.timeCalls(k, wide, healthy, time.Second) // warms up the nodes
		calm = append(calm, s.timeCalls(k, wide, healthy, window)...)
		beside = append(beside, s.timeCalls(k, wide, healthy, window, s.nodes[3].Freeze)...)
		s.nodes[3].Thaw()
	}
	p99 := func(all []time.Duration) time.Duration {
		slices.Sort(all)
		return all[len(all)*99/100]
	}
	t.Logf("MEASURED the p99 of calls to healthy shards: %v of %d in a healthy cluster, %v of %d beside a hung node",
		p99(calm).Round(100*time.Microsecond), len(calm), p99(beside).Round(100*time.Microsecond), len(beside))
}

// connectedKinesis returns a client that has already opened count connections. Each call that waits for the
// hung node occupies one. A client that replaced them would add 120 TLS handshakes a second, and the test
// would measure those, because the client shares its cores with the nodes.
func (s *secured) connectedKinesis(address string, count int) *kinesis.Client {
	transport := s.transport.Clone()
	transport.MaxIdleConnsPerHost = count
	var responses []*http.Response
	for range count { // a connection stays in use until its response is read
		request, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, "https://"+address, nil)
		if err != nil {
			s.t.Fatal(err)
		}
		response, err := transport.RoundTrip(request) //nolint:bodyclose // closed below
		if err != nil {
			s.t.Fatal(err)
		}
		responses = append(responses, response)
	}
	for _, response := range responses {
		if _, err := io.Copy(io.Discard, response.Body); errors.Join(err, response.Body.Close()) != nil {
			s.t.Fatalf("read a response: %v", err)
		}
	}
	return s.kinesisOver(transport, address)
}

func (s *secured) shardsNotLedBy(name string, node int) map[string]bool {
	cl := workload.Connect(s.t, addr(1, grpcPort), client.WithTLS(s.transport.TLSClientConfig.Clone()), client.WithKey(s.keyID, s.secret, ""))
	t, err := runnelv1.NewClusterServiceClient(cl.ReadConn()).GetTopology(s.bounded(), &runnelv1.GetTopologyRequest{Streams: []string{name}})
	if err != nil {
		s.t.Fatal(err)
	}
	found, m := map[string]bool{}, t.GetMaps()[0]
	for i, leader := range m.GetLeaders() {
		found[stream.ShardName(m.GetShards()[i])] = t.GetNodes()[leader-1].GetGrpcAddress() != addr(node, grpcPort)
	}
	return found
}

// timeCalls polls every shard five times a second, and puts to it once a second, without waiting for
// earlier calls. It returns the durations of the calls to the measured shards, which must all succeed.
func (s *secured) timeCalls(k *kinesis.Client, shards []types.Shard, measured map[string]bool, length time.Duration, before ...func()) (took []time.Duration) {
	iterators := make([]*string, len(shards))
	for i, shard := range shards {
		at, err := k.GetShardIterator(s.bounded(), &kinesis.GetShardIteratorInput{
			StreamName: new("wide"), ShardId: shard.ShardId, ShardIteratorType: types.ShardIteratorTypeLatest,
		})
		if err != nil {
			s.t.Fatal(err)
		}
		iterators[i] = at.ShardIterator
	}
	for _, f := range before {
		f()
	}
	var mu sync.Mutex
	var calls sync.WaitGroup
	ticker := time.NewTicker(time.Second / time.Duration(6*len(shards)))
	defer ticker.Stop()
	for n, begun := 0, time.Now(); time.Since(begun) < length; n++ {
		<-ticker.C
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
			defer cancel()
			i, sent := n%len(shards), time.Now()
			var err error
			if (n/len(shards)+i)%6 == 0 {
				_, err = k.PutRecord(ctx, &kinesis.PutRecordInput{
					StreamName: new("wide"), PartitionKey: new("k"), ExplicitHashKey: shards[i].HashKeyRange.StartingHashKey, Data: fmt.Append(nil, n),
				})
			} else {
				_, err = k.GetRecords(ctx, &kinesis.GetRecordsInput{ShardIterator: iterators[i]})
			}
			if measured[*shards[i].ShardId] {
				mu.Lock()
				defer mu.Unlock()
				if took = append(took, time.Since(sent)); err != nil {
					s.t.Errorf("a call to a healthy shard has failed: %v", err)
				}
			}
		})
	}
	calls.Wait()
	return took
}
