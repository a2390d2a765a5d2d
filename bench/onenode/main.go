package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/runnel-io/runnel/bench/onenode/internal/results"
)

// bench is one run of the program.
type bench struct {
	runnel   string // the program under test
	dir      string // where data directories are made
	nodes    int    // of the cluster; 1: a node that is alone
	given    bool   // clients call one node each
	shards   []int  // of scaling
	larger   []int  // numbers of nodes that scaling tries beside nodes
	rounds   int    // of scaling
	profiles string // where profiles of the node are put; "" for none
	scale    float64
	replay   replayOptions
	report   results.Report
	progress io.Writer

	batchRate float64 // records/s that batch reached; 0: it did not run
	batchData written // what batch left for read; nothing if it did not run
}

// scenario is one load, on a node of its own.
type scenario struct {
	name string
	run  func(context.Context, *bench) error
}

// scenarios are in the order in which they run: read uses the data of batch, and
// tail half its rate.
var scenarios = []scenario{
	{"batch", runBatch},
	{"read", runRead},
	{"tail", runTail},
	{"fanout", runFanout},
	{"single256", runSingle256},
	{"single1", runSingle1},
	{"large", runLarge},
	{"shards1000", runShards},
	{"streams1000", runStreams},
	{"cold", runCold},
	{"replay", runReplay},
	{"tiered", runTiered},
	{"start", runStart},
	{"delivery", runDelivery},
	{"idle", runIdle},
	{"scaling", runScaling},
	{"sizes", runSizes},
	{"consumers", runConsumers},
	{"saturation", runSaturation},
	{"cost", runCost},
	{"floor", runFloor},
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "onenode:", err)
		stop()
		os.Exit(1) //nolint:gocritic // stop has run
	}
}

func run(ctx context.Context, args []string) (err error) {
	b := &bench{progress: os.Stderr, shards: []int{1, 10, 100, 1000, 10_000}}
	flags := flag.NewFlagSet("onenode", flag.ContinueOnError)
	flags.StringVar(&b.runnel, "runnel", "bin/runnel", "`PATH` of the runnel binary to measure")
	flags.IntVar(&b.nodes, "nodes", 1, "`COUNT` of node processes; with three, a put is acknowledged after fsync on two")
	flags.BoolVar(&b.given, "forwarded", false, "connect each client to one node of the cluster, which forwards puts to the leaders")
	flags.Float64Var(&b.scale, "scale", 1, "`FACTOR` for the length of each scenario, up to 10; 1 means at least 60 s and 5 GB (20 GB for cold)")
	flags.StringVar(&b.profiles, "profiles", "", "`DIR` for CPU and heap profiles of the node under each load")
	flags.Float64Var(&b.batchRate, "batch-rate", 0, "maximum `RATE` in records/s to assume when batch is not run; tail runs at half of it")
	flags.Func("shards", "comma-separated shard `COUNTS` for the scaling scenario (default 1,10,100,1000,10000)", func(list string) (err error) {
		b.shards, err = counts(list)
		return err
	})
	flags.Func("more-nodes", "comma-separated node `COUNTS` that the scaling scenario compares with -nodes", func(list string) (err error) {
		b.larger, err = counts(list)
		return err
	})
	flags.IntVar(&b.rounds, "rounds", 3, "`COUNT` of rounds per size in the scaling scenario, which reports the mean, and in replay, which reports the median")
	flags.BoolVar(&b.replay.cold, "cold", false, "drop the node's files from the page cache before each round of the replay scenario")
	flags.BoolVar(&b.replay.push, "push", false, "subscribe instead of polling in the replay scenario")
	only := flags.String("only", "", "comma-separated `NAMES` of the scenarios to run (default all): "+names())
	parent := flags.String("dir", "bin", "`DIR` for temporary data, on the disk to measure; the cold scenario needs 30 GB")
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
	if b.dir, err = os.MkdirTemp(*parent, "runnel-onenode-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	m, err := look(b.dir)
	if err != nil {
		return err
	}
	b.sayf("%s", m)
	if err := b.runAll(ctx, chosen); err != nil {
		return errors.Join(err, b.report.Text(os.Stdout))
	}
	return b.publish(m, *markdown)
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

func (b *bench) runAll(ctx context.Context, chosen []scenario) error {
	for _, s := range chosen {
		b.sayf("%s", s.name)
		if err := s.run(ctx, b); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

func (b *bench) publish(m machine, markdown string) error {
	fmt.Println(m)
	if err := b.report.Text(os.Stdout); err != nil {
		return err
	}
	if n := b.report.Missed(); n > 0 {
		fmt.Printf("Targets missed: %d\n", n)
	}
	if markdown == "" {
		return nil
	}
	f, err := os.Create(markdown)
	if err != nil {
		return err
	}
	return errors.Join(b.report.Markdown(f, m), f.Close())
}

func (b *bench) sayf(format string, args ...any) {
	fmt.Fprintf(b.progress, time.Now().Format("15:04:05 ")+format+"\n", args...)
}

// seconds and bytes are a full length, scaled.
func (b *bench) seconds(full float64) time.Duration {
	return time.Duration(full * b.scale * float64(time.Second))
}

func (b *bench) bytes(full int64) int64 { return int64(float64(full) * b.scale) }

// dataDir names a data directory for a scenario.
func (b *bench) dataDir(name string) string { return filepath.Join(b.dir, name) }

// start runs a node for a scenario.
func (b *bench) start(ctx context.Context, name string) (*node, error) {
	if b.nodes > 1 {
		return startCluster(ctx, b.runnel, b.dataDir(name), b.nodes, b.given)
	}
	return startNode(ctx, b.runnel, b.dataDir(name))
}

// with runs do on a node that is stopped afterwards, and killed after an error.
func (b *bench) with(ctx context.Context, name string, do func(*node) error) error {
	n, err := b.start(ctx, name)
	if err != nil {
		return err
	}
	if err := do(n); err != nil {
		return errors.Join(err, n.kill())
	}
	return n.stop()
}

// goal is that of a node that is alone, or of a cluster.
func (b *bench) goal(alone, cluster float64) float64 {
	if b.nodes > 1 {
		return cluster
	}
	return alone
}

// remove frees the disk after a scenario.
func (b *bench) remove(name string) error { return os.RemoveAll(b.dataDir(name)) }
