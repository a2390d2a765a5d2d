package node_test

import (
	"bytes"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

// pollsPerSecond is a shard's quota of reads, and also their greatest burst.
const pollsPerSecond = 5

// polledShard is the only shard of a stream in a cluster of three nodes, two of which forward their polls.
type polledShard struct {
	*testing.T
	nodes []*testcluster.Node
	name  string
	token string   // after the records that were checked
	want  [][]byte // the records that were put since
}

func (s *polledShard) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatalf("%s: %v", s.name, err)
	}
}

func (s *polledShard) put(data ...[]byte) {
	s.Helper()
	var records []broker.PutRecord
	for _, d := range data {
		records = append(records, broker.PutRecord{PartitionKey: "k", Data: d})
	}
	results, err := s.nodes[len(s.want)%len(s.nodes)].Broker().Put(s.Context(), s.name, records)
	s.must(err)
	for _, r := range results {
		s.must(r.Err)
	}
	s.want = append(s.want, data...)
}

// check polls through the nodes in turn, forwarders first, without a pause. Each poll must return all
// that was put, and the quota must allow exactly its burst.
func (s *polledShard) check() (last broker.ReadResult) {
	s.Helper()
	var nodes []*testcluster.Node
	for _, n := range s.nodes {
		if nodes = append(nodes, n); n.Broker().ReadPeer(s.Context(), s.token) != "" {
			nodes = slices.Insert(nodes[:len(nodes)-1], 0, n)
		}
	}
	for i := range pollsPerSecond {
		res, err := nodes[i%len(nodes)].Broker().Read(s.Context(), s.token, stream.MaxReadRecords)
		if err != nil {
			s.Errorf("%s: poll %d: %v", s.name, i, err)
			return last
		}
		var got [][]byte
		for _, r := range res.Records() {
			got = append(got, r.Data)
		}
		if !slices.EqualFunc(got, s.want, bytes.Equal) || res.MillisBehind != 0 || res.Forwarded != (i%len(nodes) < 2) || res.Shard.ID.Stream == 0 {
			s.Errorf("%s: poll %d returned %d of %d records, %d ms behind; forwarded: %t", s.name, i, len(got), len(s.want), res.MillisBehind, res.Forwarded)
		}
		last = res
	}
	if _, err := nodes[0].Broker().Read(s.Context(), s.token, 1); stream.CodeOf(err) != stream.CodeThroughputExceeded {
		s.Errorf("%s: a poll beyond the quota returned %v", s.name, err)
	}
	s.token, s.want = last.NextToken, nil
	time.Sleep(2 * time.Second) // for the quotas
	return last
}

func TestForwardedPollsAreCompleteAndChargedOnce(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ring := clustertest.Keys(t)
		var skipped atomic.Int64
		nodes := testcluster.StartCluster(t, 3, func(cfg *node.Config) {
			elapsed := testnet.Elapsed(t)
			cfg.Keys, cfg.Broker.Quotas = ring, true
			cfg.Broker = cfg.Broker.WithClock(nil, func() time.Duration { return elapsed() + time.Duration(skipped.Load()) })
		})
		time.Sleep(time.Minute) // for the leaders to spread over the nodes
		ctx, b := t.Context(), nodes[0].Broker()
		create := func(name string) *polledShard {
			s := &polledShard{T: t, nodes: nodes, name: name}
			testcluster.Create(t, nodes[0].Client(t), name, 1)
			time.Sleep(2 * time.Second)
			var err error
			s.token, err = b.Iterator(ctx, name, stream.ShardName(0), broker.From{Kind: stream.TrimHorizon})
			s.must(err)
			return s
		}

		s := create("plain")
		for count := range 4 { // the first poll is empty
			for i := range count {
				s.put(blockmix.Data(fmt.Sprint(count, i), 100<<(5*i)))
			}
			s.check()
		}

		s = create("backlog")
		s.put(testenv.Noise("a", 150<<10), testenv.Noise("b", 150<<10))
		s.check()

		s = create("backlog-that-looks-small") // by its stored size, and by the shard's mean size of a record
		s.put(slices.Repeat([][]byte{{1}}, 400)...)
		s.check()
		s.put(make([]byte, 150<<10), make([]byte, 150<<10))
		s.check()

		s = create("encrypted")
		s.must(b.StartEncryption(ctx, s.name, keyring.DefaultAlias))
		time.Sleep(2 * time.Second)
		s.put([]byte("secret"), blockmix.Large("secret").Data)
		s.check()
		s.put([]byte("secret"))
		skipped.Add(int64(10 * time.Minute)) // the leader must unwrap the data key again
		s.check()

		s = create("closed")
		s.put([]byte("last"))
		s.must(b.SplitShard(ctx, s.name, stream.ShardName(0), stream.HashKey{Hi: 1 << 63}))
		time.Sleep(2 * time.Second)
		if res := s.check(); res.NextToken != "" || len(res.Children) != 2 {
			t.Errorf("the end of a closed shard has the token %q and the children %v", res.NextToken, res.Children)
		}

		s = create("cold")
		s.put([]byte("evicted"))
		for _, n := range nodes {
			n.Broker().ResizeTailCache(1)
		}
		s.put([]byte("never cached"))
		s.check()
	})
}
