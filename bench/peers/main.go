package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "peers:", err)
		stop()
		os.Exit(1) //nolint:gocritic // stop has run
	}
}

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
	if r.Machine, err = machine(); err != nil {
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
	turns := &rounds{systems: chosen, dir: o.dir, warm: o.warm, length: o.length, fill: int64(o.fill) * 1e6, sayf: sayf}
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

func sayf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, time.Now().Format("15:04:05 ")+format+"\n", args...)
}

func (o options) publish(r *results) (err error) {
	tables := r.tables()
	fmt.Println(r.Machine)
	for _, t := range tables {
		err = errors.Join(err, t.text(os.Stdout))
	}
	err = errors.Join(err, r.targets().text(os.Stdout))
	r.sayVersions(os.Stdout)
	if o.markdown == "" || err != nil {
		return err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s.\n\n", r.Machine)
	for _, t := range tables {
		err = errors.Join(err, t.markdown(&b))
	}
	r.sayVersions(&b)
	return errors.Join(err, os.WriteFile(o.markdown, []byte(b.String()), 0o644))
}

func (r *results) sayVersions(w io.Writer) {
	keys := make([]string, 0, len(r.Setups))
	for k := range r.Setups {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	for _, k := range keys {
		fmt.Fprintf(w, "- %s: %s\n", k, r.Setups[k])
	}
}
