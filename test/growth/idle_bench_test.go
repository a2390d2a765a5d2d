//go:build faults && linux

package growth

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// BenchmarkIdle measures clusters without load. Each differs from the first in one size, so the differences
// give the costs in docs/operations/sizing.md. Run it with -benchtime 1x.
func BenchmarkIdle(b *testing.B) {
	for _, size := range []struct{ nodes, groupsPerNode, shards int }{{3, 1, 1}, {18, 1, 1}, {3, 8, 1}, {3, 1, 10_000}} {
		b.Run(fmt.Sprintf("nodes=%d,groups=%d,shards=%d", size.nodes, size.nodes*size.groupsPerNode, size.shards), func(b *testing.B) {
			nodes, c := startBalanced(b, size.nodes, "--pprof", "--groups-per-node", strconv.Itoa(size.groupsPerNode))
			workload.CreateStream(b, c, benchStream, client.StreamSpec{Shards: size.shards})
			time.Sleep(warmUp)
			cores := coresDuring(b, nodes, func() { time.Sleep(10 * time.Second) })

			s := status(b, c)
			leader, _ := s.Node(s.Leader)
			means := map[string]float64{"ns/op": 0, "groups": float64(len(s.Groups) - 1)}
			for i, n := range nodes {
				role, count := "other", float64(len(nodes)-1)
				if n.Peer == leader.Peer {
					role, count = "leader", 1
				}
				means[role+"-millicores"] += 1000 * cores[i] / count
				means[role+"-live-MiB"] += liveBytes(b, n) / (1 << 20) / count
			}
			for unit, value := range means {
				b.ReportMetric(value, unit)
			}
		})
	}
}

var heapAndStacks = regexp.MustCompile(`(?s)# HeapAlloc = (\d+).*# Stack = (\d+)`)

// liveBytes returns the size of a node's heap and stacks without garbage. It reads a profile, because a
// scrape of the metrics would allocate memory for every shard.
func liveBytes(b *testing.B, n *processes.Node) (sum float64) {
	var profile string
	for range 2 { // The second collection empties the pools.
		profile = adminPage(b, n, "/debug/pprof/heap?gc=1&debug=1")
	}
	match := heapAndStacks.FindStringSubmatch(profile)
	if match == nil {
		b.Fatalf("the heap profile has no sizes: %.200s", profile)
	}
	for _, digits := range match[1:] {
		bytes, err := strconv.ParseFloat(digits, 64)
		check(b, err)
		sum += bytes
	}
	return sum
}

// BenchmarkSurvey measures the decoding of one report from every node, which the metadata leader does each
// second. Each report lists the members of the metadata group, so the cost is quadratic.
func BenchmarkSurvey(b *testing.B) {
	for _, nodes := range []int{100, 1000} {
		b.Run(fmt.Sprint("nodes=", nodes), func(b *testing.B) {
			const id = "0123456789abcdef"
			report := cluster.NodeStatus{Node: id}
			for _, members := range []int{nodes, 3, 3, 3, 3, 3, 3} { // the metadata, and two groups per node
				report.Groups = append(report.Groups, cluster.GroupReport{
					State: "follower", Leader: id, Members: slices.Repeat([]raftlog.Member{{Node: id}}, members),
				})
			}
			text, err := json.Marshal(report)
			check(b, err)
			for b.Loop() {
				for range nodes {
					check(b, json.Unmarshal(text, new(cluster.NodeStatus)))
				}
			}
			b.ReportMetric(float64(nodes*len(text))/1e6, "MB/op")
		})
	}
}
