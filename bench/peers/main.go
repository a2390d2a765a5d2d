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

	"github.com/runnel-io/runnel/bench/internal/harness"
)

func main() { harness.Main("peers", run) }

// options are what the command line says.
type options struct {
	runnel, peers, dir string
	loads, systems     string
	rounds, fill       int
	quick              bool
	warm, length       time.Duration
	results, markdown  string
	nats               string
}

// quickDefaults are the flags that -quick stands for.
var quickDefaults = []string{
	"-only=single,batch,large,replay", "-systems=" + runnelThree + ";" + jetStreams + ";" + kafkas,
	"-rounds=3", "-warm=1s", "-length=3s", "-fill=300",
}

func parseOptions(args []string) (o options, err error) {
	flags := flag.NewFlagSet("peers", flag.ContinueOnError)
	flags.StringVar(&o.runnel, "runnel", "bin/runnel", "`PATH` of the runnel binary to measure")
	flags.StringVar(&o.peers, "peers", "bin/peers", "`DIR` where install.sh installed the other systems")
	flags.StringVar(&o.dir, "dir", "bin", "`DIR` for temporary data, on the disk to measure")
	flags.StringVar(&o.loads, "only", "", "comma-separated `LOADS` to run (default all): single, batch, large, replay, replay-1000, queue-10, queue-100, queue-latency, put-records (includes get-records), files, rows")
	flags.StringVar(&o.systems, "systems", "", "semicolon-separated `NAMES` of the systems to run, as printed in the tables (default all)")
	flags.IntVar(&o.rounds, "rounds", 5, "`COUNT` of rounds, each of which runs every system once; 0 only prints the samples in -results")
	flags.DurationVar(&o.length, "length", 5*time.Second, "`DURATION` of each measurement")
	flags.DurationVar(&o.warm, "warm", 3*time.Second, "`DURATION` of the warm-up before each measurement; JVM and Node.js systems get a longer first warm-up")
	flags.StringVar(&o.results, "results", "", "JSON `FILE` to add the samples to; its existing samples are included in the tables")
	flags.StringVar(&o.markdown, "markdown", "", "also write the results to `FILE` as Markdown")
	flags.StringVar(&o.nats, "nats", string(atomically), "JetStream batch publishing `MODE`: async, fast or atomic")
	flags.IntVar(&o.fill, "fill", 1000, "`MEGABYTES` of records that a replay reads, and the largest backlog of a queue")
	flags.BoolVar(&o.quick, "quick", false, fmt.Sprintf("compare only puts and replay with JetStream and Kafka; sets the defaults %q", quickDefaults))
	if err = flags.Parse(args); err == nil && o.quick {
		err = flags.Parse(slices.Concat(quickDefaults, args))
	}
	if err == nil && o.fill < 1 {
		err = fmt.Errorf("-fill must be at least 1, not %d", o.fill)
	}
	return o, err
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
	chosen := choose(contenders(o.runnel, o.peers, natsWay(o.nats)), o.loads, o.systems)
	if len(chosen) == 0 {
		return errors.New("no system selected by -systems supports a load selected by -only; check both names")
	}
	first := 1
	for _, c := range chosen {
		r.Setups[c.name] = c.system.setup()
		for _, l := range c.loads {
			first = max(first, r.nextRound(l.name))
		}
	}
	turns := &rounds{systems: chosen, dir: o.dir, warm: o.warm, length: o.length, fill: int64(o.fill) * 1e6}
	samples, err := turns.run(ctx, first, o.rounds)
	r.Samples = append(r.Samples, samples...)
	return err
}

// choose keeps the loads and systems that are named; "" names all.
func choose(all []contender, loads, systems string) (chosen []contender) {
	named := func(list, separator, name string) bool {
		return list == "" || slices.Contains(strings.Split(list, separator), name)
	}
	for _, c := range all {
		c.loads = slices.DeleteFunc(slices.Clone(c.loads), func(l load) bool { return !named(loads, ",", l.name) })
		if len(c.loads) > 0 && named(systems, ";", c.name) {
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
	fmt.Print(r.Machine, "\n", harness.Text(append(r.tables(), r.targets())...), setups.String())
	if o.markdown == "" {
		return nil
	}
	return os.WriteFile(o.markdown, []byte(r.Machine+".\n\n"+harness.Markdown(r.tables()...)+setups.String()), 0o644)
}
