package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// No node is running, so these are reported before any load starts.
func TestBenchRejectsBadThresholds(t *testing.T) {
	t.Parallel()
	page := filepath.Join(t.TempDir(), "report.html")
	for flags, want := range map[string]string{
		"produce --threshold put.p99<5":                         `--threshold: column 10 of "put.p99<5": expected a unit of time`,
		"produce --threshold put.max<1s --threshold read.lag<5": `column 13 of "put.max<1s, read.lag<5": this load does not measure read.lag`,
		"consume --push --threshold read.p99<1s":                "does not measure read.p99",
		"fanout --threshold read.rejected<=0":                   "does not measure read.rejected",
		"mixed --push --threshold read.rejected<=0":             "does not measure read.rejected",
		"group --threshold read.rejected<=0":                    "does not measure read.rejected",
		"delivery --threshold read.rejected<=0":                 "does not measure read.rejected",
		"produce --threshold=":                                  "the list is empty",
		"produce --search --rate max":                           "must be a whole number",
		"produce --search --ramp 1s":                            "--ramp",
		"produce --search-max 5":                                "requires --search",
		"soak --search":                                         "requires a --duration",
		"verify --search --stream s":                            "cannot use --stream",
		"consume --search":                                      "unknown flag",
	} {
		wantFailure(t, call(t, "", append(strings.Fields("bench "+flags), "--html", page)...), cli.ExitUsage, want)
	}
	if _, err := os.Stat(page); err == nil {
		t.Error("a rejected command has created its report")
	}
}

func TestBenchThresholdsSetTheExitCode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startCountedNode(t, "grpc", true)
		dir := t.TempDir()
		bench := func(command string) outcome {
			args := strings.Fields("bench " + command)
			for i, arg := range args {
				if strings.HasSuffix(arg, ".json") {
					args[i] = filepath.Join(dir, arg)
				}
			}
			return call(t, "", args...)
		}
		const throttled = "produce --shards 1 --duration 2s --rate 30 --size 100000 "
		for _, command := range []string{
			throttled + "--json plain.json",
			"mixed --duration 1s --rate 20 --threshold put.failed<=0,read.p99<1s,read.lag<20,read.rate>10",
			"merge plain.json --threshold put.rate>10",
		} {
			if o := bench(command); o.code != cli.ExitOK {
				t.Errorf("%s: %+v", command, o)
			}
		}
		for _, command := range []string{
			throttled + "--threshold put.rejected<1% --threshold put.p99<1s --json failed.json",
			"merge plain.json --threshold put.rejected<1%",
			"merge plain.json failed.json",
		} {
			o := bench(command)
			wantFailure(t, o, cli.ExitThreshold, "thresholds not met: put.rejected<1% (")
			if strings.Count(o.out, "FAILED") != 1 {
				t.Errorf("%s printed:\n%s", command, o.out)
			}
		}
		wantFailure(t, bench("merge plain.json --threshold read.lag<1"), cli.ExitUsage, "column 1", "does not measure")
		wantFailure(t, bench("produce --search --duration 1s --rate 4 --shards 1 --batch 12 --size 100000"), cli.ExitThreshold, "found no rate")
	})
}

// The search finds the quota, not the burst above it, and the shards that it names carry the load.
func TestBenchSearchOnANode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startCountedNode(t, "grpc", true)
		for _, flags := range []string{"", "--producer --threshold put.p99<100ms"} {
			// A shard takes 20.97 of these records per second.
			r := n.bench("produce --search --shards 1 --rate 12 --duration 2s --size 50000 " + flags)
			if s := r.Search; s.Rate != 20 || s.Limit != "quota" || s.Shards.Needed != 1 || s.Warning != "" {
				t.Errorf("%q: got %+v", flags, s)
			}
		}
		if r := n.bench("produce --shards 1 --rate 20 --duration 10s --size 50000"); r.Put.Rejected > 0 {
			t.Errorf("at the rate that was found: %+v", r.Put.Summary())
		}
	})
}

func TestBenchSearchRequiresReadersToKeepUp(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startCountedNode(t, "grpc", true)
		// Four pollers get 2 MiB/s together, which is 21 of these records each.
		s := n.bench("mixed --search --shards 1 --rate 40 --search-max 40 --size 25000 --readers 4 --idle 1s --duration 6s").Search
		if s.Steps[0].Passed || s.Rate > 21 || s.Rate < 19 || s.Limit != "quota" {
			t.Errorf("got %+v", s)
		}
		// The delays that loads have by design are not lag.
		for _, load := range []string{"mixed --idle 2s", "fanout", "group", "queue", "delivery --buffer-for 3s --bucket lake --object-store " + n.store} {
			s := n.bench(load + " --search --rate 10 --search-max 10 --duration 1s").Search
			judged := slices.ContainsFunc(s.Steps[0].Verdicts, func(v figures.Verdict) bool { return strings.HasPrefix(v.Threshold, "drain<=") })
			if s.Rate != 10 || len(s.Steps) != 1 || !judged {
				t.Errorf("%s: got %+v", load, s)
			}
		}
	})
}

func TestBenchSearchWarnsOfABurst(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startCountedNode(t, "grpc", true)
		out := must(t, "", strings.Fields("bench produce --search --shards 1 --size 100 --batch 50 --rate 1500 --search-max 1500 --duration 1s")...)
		if !strings.Contains(out, "Warning: at this rate, the busiest shard needs 150.0 % of its quota") {
			t.Errorf("the report:\n%s", out)
		}
	})
}
