//go:build release

package release

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/processes"
)

// BenchmarkClientRates compares the Go client of the working tree with that of the second release, the
// baseline in docs/reference/benchmarks.md. Both take turns on one node of the working tree. It then lets two equal producers
// share a throttled shard.
//
//	go test -tags grpcnotrace,release -run '^$' -bench ClientRates ./test/release
func BenchmarkClientRates(b *testing.B) {
	if *rateRounds < 1 {
		b.Fatalf("-rates.rounds must be at least 1, got %d", *rateRounds)
	}
	server := currentProgram(b)
	clients := [2]processes.Program{clientLoad(b, secondRelease.source(b)), clientLoad(b, root)}
	for b.Loop() {
		table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "\nmedian records/s\treleased\tcurrent\tmedian ratio\tof the client's CPU time per record\tratio in each round")
		for _, load := range []string{"producer", "consumer", "put"} {
			var rates, costs [2][]float64
			n := startWithStream(b, server, "8", "--quotas", "off")
			runClientLoad(b, clients[0], n, load, *rateDuration) // warms the node up
			for round := range *rateRounds {
				for _, which := range []int{round % 2, 1 - round%2} {
					rate, cost := runClientLoad(b, clients[which], n, load, *rateDuration)
					rates[which], costs[which] = append(rates[which], rate), append(costs[which], cost)
				}
			}
			n.Kill()
			check(b, os.RemoveAll(n.Dir))
			fmt.Fprintf(table, "%s\t%.0f\t%.0f\t%.3f\t%.3f\t%.3f\n", load, median(rates[0]), median(rates[1]),
				median(ratios(rates)), median(ratios(costs)), ratios(rates))
		}
		check(b, table.Flush())
		for range *rateRounds {
			fmt.Printf("parts of a shard's quota that two equal producers get: %.2f\n", shareShard(b, server, clients[1]))
		}
	}
}

// ratios returns the current figure of each round, divided by the released one.
func ratios(figures [2][]float64) (all []float64) {
	for round, released := range figures[0] {
		all = append(all, figures[1][round]/released)
	}
	return all
}

// clientLoad builds ./clientload with the client of a source tree.
func clientLoad(b *testing.B, tree string) processes.Program {
	source, err := filepath.Abs("clientload/main.go")
	check(b, err)
	binary := filepath.Join(b.TempDir(), "clientload")
	_, err = runGo(tree, "build", "-o", binary, source)
	check(b, err)
	return processes.Program{Binary: binary}
}

func startWithStream(t testing.TB, server processes.Program, shards string, flags ...string) *processes.Node {
	n := processes.StartDev(t, server, flags...)
	n.CLI().MustRun(t, "stream", "create", "s", "--shards", shards)
	return n
}

// runClientLoad returns the records per second, and the client's CPU time per record.
func runClientLoad(b *testing.B, p processes.Program, n *processes.Node, load string, d time.Duration) (rate, cost float64) {
	result := p.Run(b, n.GRPC, "s", load, d.String())
	if _, err := fmt.Sscan(result.Stdout, &rate, &cost); err != nil {
		b.Errorf("%s: %v: %v", load, err, result.Err())
	}
	return rate, cost
}

func shareShard(b *testing.B, server, p processes.Program) (shares [2]float64) {
	const quota = 1000 // records per second
	n := startWithStream(b, server, "1", "--quotas", "on")
	defer n.Kill()
	var both sync.WaitGroup
	for i := range shares {
		both.Go(func() {
			rate, _ := runClientLoad(b, p, n, "producer", 3**rateDuration)
			shares[i] = rate / quota
		})
	}
	both.Wait()
	return shares
}
