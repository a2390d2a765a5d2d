//go:build faults

package scale

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

const (
	firstNodes, allNodes = 10, 30
	streams, shardsEach  = 10, 1000
)

// TestThirtyNodes creates 10,000 shards on ten nodes, and adds twenty nodes under load. The metadata
// leader restarts while the shards move.
func TestThirtyNodes(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		for len(nodes) < firstNodes {
			nodes = append(nodes, nodes[0].StartPeer())
		}
		// The last of these does not vote on the metadata, so it is not restarted.
		w := &world{t: t, via: nodes[firstNodes-1].Broker(), stored: map[place][]stored{}}
		w.awaitBalance(firstNodes)
		for i := range streams {
			testcluster.Create(t, nodes[0].Client(t), streamName(i), shardsEach)
		}
		stop := w.write()
		defer stop()
		time.Sleep(30 * time.Second)

		joined := time.Now()
		for len(nodes) < allNodes {
			nodes = append(nodes, nodes[0].StartPeer())
		}
		for ; w.moves() == 0 && time.Since(joined) < 10*time.Minute; time.Sleep(20 * time.Millisecond) {
		}
		leader := nodes[slices.IndexFunc(nodes, func(n *testcluster.Node) bool { return n.Broker().Cluster().LeadsMetadata() })]
		leader.Stop()
		leader.Restart()
		report := w.awaitBalance(allNodes)
		t.Logf("balanced %v after the nodes joined, by %d moves", time.Since(joined), w.moves())
		for _, n := range report.Nodes {
			if ratio := float64(n.Shards) * allNodes / (streams * shardsEach); ratio < 0.7 || ratio > 1.25 {
				t.Errorf("node %s leads %d shards", n.Node, n.Shards)
			}
		}
		before := w.moves()
		if time.Sleep(90 * time.Second); w.moves() != before {
			t.Errorf("steady load caused %d moves", w.moves()-before)
		}
		stop()
		w.check(nodes)
	})
}

func streamName(i int) string { return fmt.Sprint("s", i) }

type place struct {
	stream string
	shard  uint32
}

type stored struct {
	key string
	at  stream.Sequence
}

type world struct {
	t      *testing.T
	via    *broker.Broker
	stored map[place][]stored // in the order of their acknowledgement
}

func (w *world) moves() (n uint32) {
	for s := range w.via.Cluster().Metadata().All {
		for _, sh := range s.Shards() {
			n += sh.History.Count()
		}
	}
	return n
}

func (w *world) awaitBalance(nodes int) (r broker.BalanceReport) {
	testenv.Within(w.t, 10*time.Minute, "the cluster is balanced", func() (err error) {
		time.Sleep(5 * time.Second)
		if r, err = w.via.Balancer().Report(w.t.Context()); err == nil && (r.State != "balanced" || len(r.Nodes) != nodes) {
			err = fmt.Errorf("%s on %d nodes: %s", r.State, len(r.Nodes), r.Reason)
		}
		return err
	})
	return r
}

// write puts 2,000 records per second with random keys. Every put must succeed.
func (w *world) write() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	rng := rand.New(rand.NewPCG(testenv.Seed(w.t), 0))
	var done sync.WaitGroup
	done.Go(func() {
		data := make([]byte, 100)
		for n := 0; !w.t.Failed() && retry.Sleep(ctx, 250*time.Millisecond); n++ {
			name, records := streamName(n%streams), make([]broker.PutRecord, stream.MaxPutRecords)
			for i := range records {
				records[i] = broker.PutRecord{PartitionKey: fmt.Sprint(rng.Uint64()), Data: data}
			}
			results, err := w.via.Put(w.t.Context(), name, records)
			for i, r := range results {
				at := place{name, r.Shard}
				w.stored[at], err = append(w.stored[at], stored{records[i].PartitionKey, r.Sequence}), cmp.Or(err, r.Err)
			}
			if err != nil {
				w.t.Errorf("put: %v", err)
			}
		}
	})
	return func() { cancel(); done.Wait() }
}

// check reads every shard, through all nodes in turn.
func (w *world) check(nodes []*testcluster.Node) {
	total := 0
	for at, want := range w.stored {
		b := nodes[int(at.shard)%len(nodes)].Broker()
		var got []stored
		token, err := b.Iterator(w.t.Context(), at.stream, stream.ShardName(at.shard), broker.From{Kind: broker.TrimHorizon})
		for more := true; more && err == nil; {
			var res broker.ReadResult
			res, err = b.Read(w.t.Context(), token, stream.MaxReadRecords)
			for stamp, r := range res.Records() {
				got = append(got, stored{r.PartitionKey, stamp.Sequence})
			}
			token, more = res.NextToken, res.MillisBehind > 0
		}
		if total += len(got); err != nil || !slices.Equal(got, want) {
			w.t.Fatalf("%v has %v, want %v: %v", at, got, want, err)
		}
	}
	if w.t.Logf("read %d records", total); len(w.stored) != streams*shardsEach {
		w.t.Errorf("only %d shards got records", len(w.stored))
	}
}
