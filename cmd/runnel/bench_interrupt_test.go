package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
)

// interruptBench runs a load that gets a signal after a time.
func interruptBench(t *testing.T, after time.Duration, command string) outcome {
	t.Helper()
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	defer time.AfterFunc(after, func() { cancel(&cli.Interrupted{Signal: os.Interrupt}) }).Stop()
	var out, errs bytes.Buffer
	code := runIn(ctx, t, strings.Fields("bench "+command), cli.Stdio{In: strings.NewReader(""), Out: &out, Err: &errs})
	return outcome{code, out.String(), errs.String()}
}

func TestInterruptedBenchProvesNoThreshold(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startTestNodes(t, 1, func(*node.Config) {})
		report := filepath.Join(t.TempDir(), "report.json")
		for _, c := range []struct {
			flags        string
			code, merged int
		}{
			{"", cli.ExitOK, cli.ExitOK},
			{"--threshold put.failed<=0", cli.ExitInterrupted, cli.ExitThreshold},
			{"--threshold put.failed<=0 --duration 0s", cli.ExitOK, cli.ExitOK},
			{"--threshold put.rate>1000", cli.ExitThreshold, cli.ExitThreshold},
			{"--search --duration 1s", cli.ExitInterrupted, cli.ExitUsage},
		} {
			if o := interruptBench(t, 1500*time.Millisecond, "produce --rate 10 --json "+report+" "+c.flags); o.code != c.code || !strings.Contains(o.out, "interrupted") {
				t.Errorf("%q: %+v", c.flags, o)
			}
			if o := call(t, "", "bench", "merge", report); o.code != c.merged {
				t.Errorf("%q, merged: %+v", c.flags, o)
			}
		}
	})
}

func TestBenchInterruptedDuringCreationLeavesNothing(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startTestNodes(t, 1, func(cfg *node.Config) { cfg.Broker.LifecycleDelay = 2 * time.Second })
		for command, after := range map[string]time.Duration{
			"produce": time.Second, "queue": time.Second,
			"produce --search --rate 10 --duration 1s": 5 * time.Second, // in its second step
		} {
			o := interruptBench(t, after, command)
			time.Sleep(5 * time.Second)
			if out := must(t, "", "stream", "list"); o.code != cli.ExitInterrupted || strings.Contains(out, "bench-") {
				t.Fatalf("%s: %+v has left:\n%s", command, o, out)
			}
		}
	})
}
