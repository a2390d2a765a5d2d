package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/bench/internal/delay"
	"github.com/runnel-io/runnel/bench/internal/harness"
)

// bench is one run of the program.
type bench struct {
	runnel    string // the program under test
	dir       string // holds the data of the running scenario
	nodes     int
	forwarded bool   // each client calls only one node
	shards    []int  // of scaling
	larger    []int  // numbers of nodes that scaling tries beside nodes
	rounds    int    // of scaling, replay and tiered
	profiles  string // the folder for profiles; "" for none
	scale     float64
	cold      bool // restart the nodes and drop their files from the page cache before each replay
	push      bool // replay by subscribing instead of polling
	report    report

	storeDelay time.Duration // added to each round trip to the object store of tiered
}

// scenario is one measurement, on nodes of its own.
type scenario struct {
	name string
	run  func(context.Context, *bench) error
}

// scenarios are in the order in which they run.
var scenarios = []scenario{
	putScenario("batch", putLoad{callers: batchCallers, batch: batchRecords, size: recordBytes, bytes: fullBytes}),
	putScenario("single256", putLoad{callers: 256, batch: 1, size: recordBytes, bytes: fullBytes}),
	putScenario("single1", putLoad{callers: 1, batch: 1, size: recordBytes}),
	putScenario("large", putLoad{callers: 64, batch: 1, size: 64 << 10, bytes: fullBytes}),
	{"replay", runReplay},
	{"tiered", runTiered},
	{"scaling", runScaling},
}

func main() {
	delay.RunIfHelper()
	harness.Main("onenode", run)
}

func run(ctx context.Context, args []string) error {
	b := &bench{shards: []int{1, 10, 100, 1000, 10_000}}
	flags := flag.NewFlagSet("onenode", flag.ContinueOnError)
	flags.StringVar(&b.runnel, "runnel", "bin/runnel", "`PATH` of the runnel binary to measure")
	flags.IntVar(&b.nodes, "nodes", 1, "`COUNT` of node processes; with three, a put is acknowledged after fsync on two")
	flags.BoolVar(&b.forwarded, "forwarded", false, "connect each client to one node of the cluster, which forwards puts to the leaders")
	flags.Float64Var(&b.scale, "scale", 1, "`FACTOR` for the length of each scenario, up to 10; 1 means at least 60 s and 5 GB")
	flags.StringVar(&b.profiles, "profiles", "", "`DIR` for CPU and heap profiles of the node under each load")
	flags.Func("shards", "comma-separated shard `COUNTS` for the scaling scenario (default 1,10,100,1000,10000)", func(list string) (err error) {
		b.shards, err = counts(list)
		return err
	})
	flags.Func("more-nodes", "comma-separated node `COUNTS` that the scaling scenario compares with -nodes", func(list string) (err error) {
		b.larger, err = counts(list)
		return err
	})
	flags.IntVar(&b.rounds, "rounds", 3, "`COUNT` of rounds per size in the scaling scenario, which reports the mean, and in replay, which reports the median")
	flags.BoolVar(&b.cold, "cold", false, "drop the node's files from the page cache before each round of the replay scenario")
	flags.BoolVar(&b.push, "push", false, "subscribe instead of polling in the replay scenario")
	flags.DurationVar(&b.storeDelay, "store-delay", 0, "`DURATION` to add to each round trip to the object store in the tiered scenario")
	only := flags.String("only", "", "comma-separated `NAMES` of the scenarios to run (default all): "+names())
	parent := flags.String("dir", "bin", "`DIR` for temporary data, on the disk to measure")
	markdown := flags.String("markdown", "", "also write the results to `FILE` as Markdown")
	if err := flags.Parse(args); err != nil {
		return err
	}
	chosen, err := choose(*only)
	if err != nil {
		return err
	}
	if b.scale <= 0 || b.scale > 10 {
		return fmt.Errorf("-scale must be above 0 and at most 10, got %v", b.scale)
	}
	if b.rounds < 1 {
		return fmt.Errorf("-rounds must be at least 1, got %d", b.rounds)
	}
	if b.nodes < 1 {
		return fmt.Errorf("-nodes must be at least 1, got %d", b.nodes)
	}
	machine, err := harness.Machine(*parent)
	if err != nil {
		return err
	}
	harness.Logf("%s", machine)
	err = b.runAll(ctx, *parent, chosen)
	fmt.Print(machine, "\n", b.report.text())
	if err != nil || *markdown == "" {
		return err
	}
	return os.WriteFile(*markdown, []byte(machine+"\n\n"+b.report.markdown()), 0o644)
}

// counts parses a comma-separated list of positive numbers.
func counts(list string) (all []int, err error) {
	for word := range strings.SplitSeq(list, ",") {
		n, err := strconv.Atoi(word)
		if err != nil || n < 1 {
			return nil, fmt.Errorf("%q is not a positive integer", word)
		}
		all = append(all, n)
	}
	return all, nil
}

func names() string {
	var all []string
	for _, s := range scenarios {
		all = append(all, s.name)
	}
	return strings.Join(all, ",")
}

func choose(only string) ([]scenario, error) {
	if only == "" {
		return scenarios, nil
	}
	wanted := map[string]bool{}
	for name := range strings.SplitSeq(only, ",") {
		wanted[name] = true
	}
	var chosen []scenario
	for _, s := range scenarios {
		if wanted[s.name] {
			chosen = append(chosen, s)
			delete(wanted, s.name)
		}
	}
	for name := range wanted {
		return nil, fmt.Errorf("unknown scenario %q; choose from %s", name, names())
	}
	return chosen, nil
}

func (b *bench) runAll(ctx context.Context, parent string, chosen []scenario) (err error) {
	for _, s := range chosen {
		harness.Logf("%s", s.name)
		if b.dir, err = os.MkdirTemp(parent, "runnel-onenode-"); err != nil {
			return err
		}
		if err := errors.Join(s.run(ctx, b), os.RemoveAll(b.dir)); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

// duration and bytes apply -scale to the full length of a load.
func (b *bench) duration(full time.Duration) time.Duration {
	return time.Duration(float64(full) * b.scale)
}

func (b *bench) bytes(full int64) int64 { return int64(float64(full) * b.scale) }
