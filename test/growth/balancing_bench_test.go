//go:build faults && linux

package growth

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/bits"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	loadgen "github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/internal/workload"
)

var nodeCores = flag.Float64("cores", 0.12, "the fraction of a core to which BenchmarkBalancing holds each node")

const (
	benchStream = "load"
	recordBytes = 256
	// A rate is measured over one window. Balancing has until deadline, including that window.
	window, deadline = 15 * time.Second, 2 * time.Minute
	warmUp           = 5 * time.Second
	// calm is longer than the interval at which the balancer plans.
	calm = 7 * time.Second
)

// BenchmarkBalancing measures the automatic balancer on nodes that each get the same small share of the
// CPU, so that one machine can stand in for many. Run it with -benchtime 1x.
func BenchmarkBalancing(b *testing.B) {
	if *nodeCores <= 0 {
		b.Fatalf("-cores must be positive, got %v", *nodeCores)
	}
	b.Run("growth", func(b *testing.B) { benchmarkGrowth(b, batches(b, "uniform", 500, nil)) })
	b.Run("growth-by-shard", func(b *testing.B) { benchmarkGrowth(b, byShard(batches(b, "uniform", 500, nil))) })
	b.Run("skew", benchmarkSkew)
}

// benchmarkGrowth saturates two clusters of three nodes, and adds three nodes to one of them. It compares
// the two in the same seconds, because a second of CPU time does less work when the machine is busier.
func benchmarkGrowth(b *testing.B, all [][]client.Record) {
	const callersPerNode = 32
	start := func() (processes.Cluster, *load) {
		nodes, c := startBalanced(b, 3)
		workload.CreateStream(b, c, benchStream, client.StreamSpec{Shards: 30})
		limitCPU(b, nodes, *nodeCores)
		l := newLoad(b, c, benchStream)
		l.saturate(3*callersPerNode, cycle(all))
		return nodes, l
	}
	nodes, grown := start()
	controlNodes, control := start()
	compare := func() (ofGrown, ofControl period) {
		grown.take()
		control.take()
		cores := coresDuring(b, slices.Concat(controlNodes, nodes), func() { ofGrown, ofControl = grown.takeAfter(window), control.take() })
		b.Logf("three nodes: %.0f records/s on %.3f cores; %d nodes: %.0f on %.3f", ofControl.rate(), cores[:3], len(nodes), ofGrown.rate(), cores[3:])
		check(b, errors.Join(ofGrown.lastFailure, ofControl.lastFailure))
		return ofGrown, ofControl
	}
	time.Sleep(warmUp)
	before, three := compare()
	b.ReportMetric(before.rate()/three.rate(), "three/three") // differs from 1 by the error of the method

	joined := time.Now()
	nodes = nodes.Grow(3)
	limitCPU(b, nodes[3:], *nodeCores)
	grown.saturate(3*callersPerNode, cycle(all))
	settle(b, nodes, grown, joined)
	six, three := compare()
	b.ReportMetric(six.rate()/three.rate(), "six/three")
	b.ReportMetric(six.rate()/before.rate(), "six/before")
}

// benchmarkSkew puts Zipf keys into 100 shards on six nodes. It stays below their capacity, so that
// the longest put shows the delay of a move and not a backlog. Every batch has a record for every shard.
func benchmarkSkew(b *testing.B) {
	nodes, c := startBalanced(b, 6)
	workload.CreateStream(b, c, benchStream, client.StreamSpec{Shards: 100})
	shards, err := c.ListShards(b.Context(), benchStream, client.ShardFilter{})
	check(b, err)
	before := shardLeaders(b, nodes, shards)
	limitCPU(b, nodes, *nodeCores)
	l := newLoad(b, c, benchStream)
	l.pace(50*time.Millisecond, cycle(batches(b, "zipf:1.15", 400, shards)))

	moving := settle(b, nodes, l, time.Now())
	resting := l.takeAfter(window)
	check(b, resting.lastFailure)
	b.ReportMetric(busiestShare(resting, before)*float64(len(nodes)), "busiest/mean-before")
	b.ReportMetric(busiestShare(resting, shardLeaders(b, nodes, shards))*float64(len(nodes)), "busiest/mean")
	b.ReportMetric(float64(moving.longest.Milliseconds()), "longest-put-ms")
	b.ReportMetric(float64(resting.longest.Milliseconds()), "longest-put-ms-at-rest")
}

// settle waits until shards have moved and the cluster has been calm since, or until one window before the
// deadline. It never looks at rates, so it cannot pick a lucky moment. It returns the puts of that time.
func settle(b *testing.B, nodes processes.Cluster, l *load, began time.Time) period {
	moves, changed := 0, began
	for time.Since(changed) < calm && time.Since(began) < deadline-window-time.Second {
		time.Sleep(time.Second)
		if now := workload.CountMoves(nodes)[benchStream]; now == 0 || now > moves || len(status(b, l.client).Todo) > 0 {
			moves, changed = now, time.Now()
		}
	}
	check(b, workload.CountMoves(nodes).Include(benchStream))
	p := l.take()
	if p.failed > 0 {
		b.Errorf("%d records failed, the last with: %v", p.failed, p.lastFailure)
	}
	b.ReportMetric(changed.Sub(began).Seconds(), "s-to-balance")
	b.ReportMetric(float64(moves), "moves")
	b.ReportMetric(float64(p.failed), "failed-records")
	b.ReportMetric(0, "ns/op")
	return p
}

// shardLeaders returns the address of each shard's leader, by the shard's index, as the leaders report it.
// A node's metrics follow its copy of the metadata, which learns of a new stream or a move shortly after the metadata leader.
func shardLeaders(b *testing.B, nodes processes.Cluster, shards []client.ShardInfo) map[uint32]string {
	leaders := map[uint32]string{}
	testenv.Within(b, 2*time.Second, "every shard has a leader", func() error {
		clear(leaders)
		for _, n := range nodes {
			for _, match := range ledShard.FindAllStringSubmatch(adminPage(b, n, "/metrics"), -1) {
				index, err := stream.ParseShardName(match[1])
				check(b, err)
				leaders[index] = n.GRPC
			}
		}
		if len(leaders) != len(shards) {
			return fmt.Errorf("%d of %d shards have a leader", len(leaders), len(shards))
		}
		return nil
	})
	return leaders
}

var ledShard = regexp.MustCompile(`(?m)^runnel_shard_leads\{.*shard="([^"]+)".*\} 1$`)

// busiestShare returns the largest fraction of the acknowledged records whose shards one node leads.
func busiestShare(p period, leaders map[uint32]string) float64 {
	led := map[string]int{}
	for shard, records := range p.byShard {
		led[leaders[shard]] += records
	}
	return float64(slices.Max(slices.Collect(maps.Values(led)))) / float64(p.stored)
}

// batches returns batches of random data. Each has size records with keys of a distribution,
// and one more for each of the given shards. They are prepared, so that the load takes little CPU time.
func batches(b *testing.B, distribution string, size int, shards []client.ShardInfo) [][]client.Record {
	keys, err := loadgen.ParseKeys(distribution)
	check(b, err)
	random, all := testenv.Rand(b), make([][]client.Record, 256)
	noise := testenv.Noise(distribution, len(all)*(size+len(shards))*recordBytes)
	for i := range all {
		for j := range size + len(shards) {
			r := client.Record{PartitionKey: keys.Key(random), Data: noise[:recordBytes]}
			if j < len(shards) {
				r.ExplicitHashKey = &shards[j].Range.Start
			}
			all[i], noise = append(all[i], r), noise[recordBytes:]
		}
	}
	return all
}

// byShard directs each batch to one shard, so that messages keep their size however many nodes there are.
func byShard(all [][]client.Record) [][]client.Record {
	for i, batch := range all {
		hash := &stream.HashKey{Hi: bits.Reverse64(uint64(i))} // spreads successive batches evenly
		for j := range batch {
			batch[j].ExplicitHashKey = hash
		}
	}
	return all
}

// cycle returns a function that yields the batches in turn. It is safe for concurrent use.
func cycle(all [][]client.Record) func() []client.Record {
	var turn atomic.Int64
	return func() []client.Record { return all[int(turn.Add(1))%len(all)] }
}
