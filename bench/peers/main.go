package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/bench/internal/delay"
	"github.com/runnel-io/runnel/bench/internal/harness"
)

func main() {
	delay.RunIfHelper()
	harness.Main("peers", run)
}

// options are what the command line says.
type options struct {
	runnel, peers, dir string
	loads, systems     string
	rounds, fill       int
	quick              bool
	warm, length       time.Duration
	results, markdown  string
	chart              string
	nats, profiles     string
	warmMax            time.Duration
	fanOutRate         uint
	baseline           string
	usualRate          uint
	pollEvery          time.Duration
	delays             delays
}

// quickDefaults are the flags that -quick stands for.
var quickDefaults = []string{"-rounds=3", "-warm=1s", "-length=3s", "-fill=700"}

func parseOptions(args []string) (o options, err error) {
	flags := flag.NewFlagSet("peers", flag.ContinueOnError)
	flags.StringVar(&o.runnel, "runnel", "bin/runnel", "`PATH` of the runnel binary to measure")
	flags.StringVar(&o.baseline, "baseline", "", "`PATH` of another runnel binary, such as a release, which runs as the systems named Baseline")
	flags.StringVar(&o.peers, "peers", "bin/peers", "`DIR` where install.sh installed the other systems")
	flags.StringVar(&o.dir, "dir", "bin", "`DIR` for temporary data, on the disk to measure")
	flags.StringVar(&o.loads, "only", "", "comma-separated `LOADS` to run (default all): "+strings.Join(loadNames(), ", ")+"; put-records includes get-records")
	flags.StringVar(&o.systems, "systems", "", "semicolon-separated `NAMES` of the systems to run (default all): "+strings.Join(systemNames(), "; "))
	flags.IntVar(&o.rounds, "rounds", 5, "`COUNT` of rounds, each of which runs every system once; 0 only prints the samples in -results")
	flags.DurationVar(&o.length, "length", 5*time.Second, "`DURATION` of each measurement; delivery to files and the usual workload run three times as long")
	flags.DurationVar(&o.warm, "warm", 3*time.Second, "minimum `DURATION` of each warm-up, which lasts until the rate stops rising and JIT compilers are quiet; Kafka and kinesalite have a longer minimum in their first round")
	flags.DurationVar(&o.warmMax, "warm-max", 2*time.Minute, "maximum `DURATION` of each warm-up; overrides every minimum; Kafka gets a third of it for each load after its first")
	flags.UintVar(&o.fanOutRate, "fanout-rate", 0, "`RECORDS` to put per second in fanout-latency and fanout-light (default half of a rate that the fanout load measures)")
	flags.UintVar(&o.usualRate, "usual-rate", 5000, "`RECORDS` to offer per second in the usual workload")
	flags.DurationVar(&o.pollEvery, "poll-every", time.Second, "`DURATION` between two polls of a shard in the usual workload and in empty-polls")
	flags.DurationVar(&o.delays.network, "network-delay", time.Millisecond, "`DURATION` that delayed-json adds between two nodes, in each direction")
	flags.DurationVar(&o.delays.sync, "sync-delay", 2*time.Millisecond, "`DURATION` that delayed-json adds to each sync")
	flags.StringVar(&o.profiles, "profiles", "", "save CPU profiles of Runnel's nodes and of this client below `DIR`, for each measurement of Runnel; profiling lowers the rates")
	flags.StringVar(&o.results, "results", "", "JSON `FILE` to add the samples to; its existing samples are included in the tables")
	flags.StringVar(&o.markdown, "markdown", "", "also write the results to `FILE` as Markdown")
	flags.StringVar(&o.chart, "chart", "", "also draw the comparisons with Kafka into `FILE` as SVG")
	flags.StringVar(&o.nats, "nats", string(atomically), "JetStream batch publishing `MODE`: async, fast or atomic")
	flags.IntVar(&o.fill, "fill", 1000, "`MEGABYTES` of records that a replay reads, and the largest backlog of a queue")
	flags.BoolVar(&o.quick, "quick", false, fmt.Sprintf("run only the main comparisons of puts, fan-out, replay and delivery; sets the defaults %q", quickDefaults))
	if err = flags.Parse(args); err == nil && o.quick {
		err = flags.Parse(slices.Concat(quickDefaults, args))
	}
	if err == nil {
		err = o.validate()
	}
	return o, err
}

func (o options) validate() error {
	loads := split(o.loads, ",")
	paced := slices.Contains(loads, fanOutLatency.name) || slices.Contains(loads, fanOutLight.name)
	switch {
	case o.fill < 1:
		return fmt.Errorf("-fill must be at least 1, not %d", o.fill)
	case o.length <= 0:
		return fmt.Errorf("-length must be positive, not %v", o.length)
	case o.usualRate == 0 || o.pollEvery <= 0:
		return errors.New("-usual-rate and -poll-every must be positive")
	case o.delays.network < 0 || o.delays.sync < 0:
		return errors.New("-network-delay and -sync-delay must not be negative")
	case o.baseline == "" && slices.ContainsFunc(o.contenders(), func(c contender) bool { return c.baseline && slices.Contains(split(o.systems, ";"), c.name) }):
		return errors.New("-systems names a baseline: set -baseline to its binary")
	case paced && o.fanOutRate == 0 && !slices.Contains(loads, fanOut.name):
		return errors.New("measuring fan-out latency needs a rate: add fanout to -only, or set -fanout-rate")
	case !slices.Contains([]natsWay{asynchronously, fastIngest, atomically}, natsWay(o.nats)):
		return fmt.Errorf("-nats must be async, fast or atomic, not %q", o.nats)
	}
	return errors.Join(checkNames("-only", loads, loadNames()), checkNames("-systems", split(o.systems, ";"), systemNames()))
}

func split(list, separator string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, separator)
}

func checkNames(option string, names, known []string) error {
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("%s: unknown name %q; choose from %q", option, name, known)
		}
	}
	return nil
}

func loadNames() (names []string) {
	for _, l := range slices.Concat(suites...) {
		if l != getRecords {
			names = append(names, l.name)
		}
	}
	return names
}

func systemNames() (names []string) {
	for _, c := range (options{}).contenders() {
		names = append(names, c.name)
	}
	return names
}

func run(ctx context.Context, args []string) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	r, err := readResults(o.results)
	if err != nil {
		return err
	}
	if o.rounds > 0 {
		err = o.measure(ctx, r)
		if o.results != "" {
			err = errors.Join(err, r.write(o.results))
		}
	}
	return errors.Join(err, o.publish(r))
}

func (o options) measure(ctx context.Context, r *results) (err error) {
	if r.Machine, err = harness.Machine(o.dir); err != nil {
		return err
	}
	chosen := o.choose()
	if len(chosen) == 0 {
		return errors.New("no system selected by -systems supports a load selected by -only; check both, or leave out -quick")
	}
	first := 1
	for _, c := range chosen {
		r.Setups[c.name] = c.system.setup(c.variant)
		for _, l := range c.loads {
			first = max(first, r.nextRound(l.name))
		}
	}
	turns := &rounds{
		systems: chosen, dir: o.dir, profiles: o.profiles, warm: o.warm, warmMax: o.warmMax, length: o.length,
		fill: int64(o.fill) * 1e6, fanOutRate: float64(o.fanOutRate), usualRate: float64(o.usualRate), pollEvery: o.pollEvery,
	}
	err = turns.run(ctx, first, o.rounds)
	r.Samples = append(r.Samples, turns.samples...)
	return err
}

// choose returns the selected systems, each with its selected loads.
func (o options) choose() (chosen []contender) {
	named := func(list, separator, name string) bool {
		return list == "" || slices.Contains(strings.Split(list, separator), name)
	}
	for _, c := range o.contenders() {
		if c.baseline && o.baseline == "" {
			continue
		}
		if !o.quick {
			c.loads = slices.Concat(c.loads, c.more)
		}
		c.loads = slices.DeleteFunc(slices.Clone(c.loads), func(l load) bool { return !named(o.loads, ",", l.name) })
		if len(c.loads) > 0 && named(o.systems, ";", c.name) {
			chosen = append(chosen, c)
		}
	}
	return chosen
}

func (o options) publish(r *results) error {
	var setups strings.Builder
	for _, name := range slices.Sorted(maps.Keys(r.Setups)) {
		fmt.Fprintf(&setups, "- %s: %s\n", name, r.Setups[name])
	}
	if idle := r.idleCores(); idle.Max > 0 {
		fmt.Fprintf(&setups, "- Cores used by the systems that waited for their turn: %s\n", idle)
	}
	fmt.Print(r.Machine, "\n", harness.Text(append(r.tables(), r.targets())...), setups.String())
	if o.chart != "" {
		svg, err := r.chart()
		if err != nil {
			return err
		}
		if err := os.WriteFile(o.chart, []byte(svg), 0o644); err != nil {
			return err
		}
	}
	if o.markdown == "" {
		return nil
	}
	return os.WriteFile(o.markdown, []byte(r.Machine+".\n\n"+harness.Markdown(r.tables()...)+setups.String()), 0o644)
}
