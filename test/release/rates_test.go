//go:build release

package release

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/internal/testkit/processes"
)

var (
	rateDuration = flag.Duration("rates.duration", 5*time.Second, "how long BenchmarkRates runs each workload")
	rateRounds   = flag.Int("rates.rounds", 3, "how often BenchmarkRates measures each binary")
	rateBaseline = flag.String("rates.baseline", "", "absolute path of a binary that BenchmarkRates measures instead of the last release")
	rateNodes    = flag.Int("rates.nodes", 0, "1 or 3 makes BenchmarkRates measure only that many nodes")
)

// workloads are arguments of "runnel bench", with records of 1 KiB in 8 shards.
// The batches come last because they leave the store busy with compactions.
var workloads = []struct{ name, args string }{
	{"single puts", "produce --rate max --callers 256"},
	{"reads", "consume --fill 64"},
	{"batched puts", "produce --rate max --batch 500 --callers 16"},
}

// BenchmarkRates compares the put and read rates of the working tree with those of
// the last release, on one node and on three. The binaries take turns, so that a drift
// in the machine's speed affects both. It takes about four minutes, and keeps its
// data in $TMPDIR.
//
//	go test -tags grpcnotrace,release -run '^$' -bench '^BenchmarkRates' ./test/release
func BenchmarkRates(b *testing.B) {
	if *rateRounds < 1 {
		b.Fatalf("-rates.rounds must be at least 1, got %d", *rateRounds)
	}
	sizes := []int{1, 3}
	if slices.Contains(sizes, *rateNodes) {
		sizes = []int{*rateNodes}
	} else if *rateNodes != 0 {
		b.Fatalf("-rates.nodes must be 1 or 3, got %d", *rateNodes)
	}
	// $RUNNEL_BINARY is ignored, because it may have been linked with other flags.
	current := processes.Program{Binary: filepath.Join(b.TempDir(), "runnel")}
	check(b, build(root, current.Binary))
	binaries := [2]processes.Program{{Binary: *rateBaseline}, current}
	if *rateBaseline == "" {
		binaries[0] = lastRelease.program(b)
	}
	for b.Loop() {
		table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "\nnodes\tmedian records/s\tbaseline\tcurrent\tratio\tratio in each round")
		for _, nodes := range sizes {
			rates := make([][2][]float64, len(workloads)) // by workload, binary and round
			for round := range *rateRounds {
				for _, which := range []int{round % 2, 1 - round%2} {
					for i, rate := range measure(b, binaries[which], current, nodes) {
						rates[i][which] = append(rates[i][which], rate)
					}
				}
			}
			for i, w := range workloads {
				old, new := rates[i][0], rates[i][1]
				fmt.Fprintf(table, "%d\t%s\t%.0f\t%.0f\t%.3f\t", nodes, w.name, median(old), median(new), median(new)/median(old))
				for round := range old {
					fmt.Fprintf(table, "%.3f ", new[round]/old[round])
				}
				fmt.Fprintln(table)
			}
		}
		check(b, table.Flush())
	}
}

// measure runs each workload against new nodes of one binary, and returns the
// rates in records per second.
func measure(b *testing.B, server, generator processes.Program, size int) (rates []float64) {
	b.Helper()
	var nodes []*node
	if size == 1 {
		nodes = []*node{newNode(b, site{}, "dev")}
		nodes[0].start(server)
	} else {
		c := startCluster(b, server, site{})
		for i := range c.nodes {
			c.dataGroupLedBy(i)
		}
		nodes = c.nodes
	}
	for _, w := range workloads {
		args := append([]string{"bench"}, strings.Fields(w.args)...)
		args = append(args, "--shards", "8", "--duration", rateDuration.String(), "--output", "json", "--endpoint", nodes[0].GRPC, "--http", nodes[0].HTTP)
		report, err := figures.Read(strings.NewReader(generator.MustRun(b, args...)))
		check(b, err)
		flow := cmp.Or(report.Read, report.Put)
		if flow.Records == 0 || len(flow.Errors) > 0 {
			b.Fatalf("%s: %d records, errors %v", w.name, flow.Records, flow.Errors)
		}
		rates = append(rates, float64(flow.Records)/report.Seconds)
	}
	for _, n := range nodes {
		n.Kill()
		check(b, os.RemoveAll(n.Dir))
	}
	return rates
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
