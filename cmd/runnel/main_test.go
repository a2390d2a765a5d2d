package main

import (
	"bytes"
	"context"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// asProgram has the test binary be the program, for tests that need a process.
const asProgram = "RUNNEL_TEST_AS_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
	}
	if err := clearEnvironment(); err != nil {
		panic(err)
	}
	// Otherwise the first test of "runnel dev" would limit this process to the heap of one node, and the
	// nodes of all later tests would keep the garbage collector busy.
	if err := os.Setenv("GOMEMLIMIT", "off"); err != nil {
		panic(err)
	}
	// The first use of package signal creates channels for the whole process. They must not belong to
	// the bubble of a simulated test.
	_, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	stop()
	testenv.Parallelism(8)
	goleak.VerifyTestMain(m)
}

// outcome is what a run of the program did.
type outcome struct {
	code     int
	out, err string
}

// call runs the program as a shell would, without the user's own settings.
func call(t *testing.T, stdin string, args ...string) outcome {
	t.Helper()
	var out, errs bytes.Buffer
	code := runIn(t.Context(), t, args, cli.Stdio{In: strings.NewReader(stdin), Out: &out, Err: &errs})
	return outcome{code, out.String(), errs.String()}
}

func TestUsageErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args []string
		code int
		want string // in standard error
	}{
		{[]string{"steram", "list"}, cli.ExitUsage, `unknown command "steram"; did you mean "stream"?`},
		{[]string{"stream", "lst"}, cli.ExitUsage, `unknown command "lst"; did you mean "list"?`},
		{[]string{"stream", "create"}, cli.ExitUsage, "specify one stream"},
		{[]string{"stream", "create", "a b"}, cli.ExitUsage, "a b"},
		{[]string{"stream", "create", "a", "--shards", "0"}, cli.ExitUsage, "--shards: 0 is not between 1 and"},
		{[]string{"stream", "create", "a", "--shards", "x", "--retention", "1h", "--output", "xml"}, cli.ExitUsage, "3 invalid settings"},
		{[]string{"stream", "create", "a", "--retention", "24h30m"}, cli.ExitUsage, "not a whole number of hours"},
		{[]string{"stream", "reshard", "a"}, cli.ExitUsage, "--shards"},
		{[]string{"stream", "list", "--colour"}, cli.ExitUsage, "unknown flag: --colour"},
		{[]string{"dev", "now"}, cli.ExitUsage, "now"},
		{[]string{"dev", "--http", "nonsense", "--quotas", "maybe"}, cli.ExitUsage, "2 invalid settings"},
		{[]string{"put", "a"}, cli.ExitUsage, "specify the partition keys"},
		{[]string{"put", "a", "--random-key", "--partition-key", "k"}, cli.ExitUsage, "choose only one"},
		{[]string{"put", "a", "--key-field", "user..id"}, cli.ExitUsage, "is not a path"},
		{[]string{"put", "a", "--partition-key", strings.Repeat("k", 257)}, cli.ExitUsage, "at most 256"},
		{[]string{"put", "a", "/nowhere/at/all", "--random-key"}, cli.ExitUsage, "no such file"},
		{[]string{"put", "a", "/", "--random-key"}, cli.ExitUsage, "is a directory"},
		{[]string{"tail", "a", "--from", "yesterday"}, cli.ExitUsage, "use horizon, latest, a time"},
		{[]string{"tail", "a", "--shard", "seven"}, cli.ExitUsage, "is not a shard id"},
		{[]string{"bench", "produce", "--rate", "fast", "--keys", "even", "--size", "-1"}, cli.ExitUsage, "3 invalid settings"},
		{[]string{"bench", "produce", "--sizes", "/nowhere"}, cli.ExitUsage, "no such file"},
		{[]string{"bench", "produce", "--html", "/nowhere/at/all"}, cli.ExitUsage, "no such file"},
		{[]string{"bench", "compare", "a"}, cli.ExitUsage, "specify two reports"},
		{[]string{"bench", "merge", "/"}, cli.ExitUsage, "is a directory"},
		{[]string{"top"}, cli.ExitUsage, "must be a terminal"},
		{[]string{"top", "--output", "json"}, cli.ExitUsage, "requires --once"},
		{[]string{"inspect"}, cli.ExitUsage, "specify one data directory"},
		{[]string{"key", "disable"}, cli.ExitUsage, "specify one access key"},
		{[]string{"key", "create", "--policy", "/nowhere/at/all"}, cli.ExitUsage, "no such file"},
		{[]string{"dev", "--auth", "maybe"}, cli.ExitUsage, "is not one of off, form, strict"},
		{[]string{"cluster", "staus"}, cli.ExitUsage, `did you mean "status"?`},
		{[]string{"cluster", "drain"}, cli.ExitUsage, "specify one node"},
		{[]string{"cluster", "add", "somewhere"}, cli.ExitUsage, `"somewhere" is not an address`},
		{[]string{"cluster", "transfer", "x", "4f1d"}, cli.ExitUsage, `invalid group "x"`},
		{[]string{"cluster", "rebuild", "1"}, cli.ExitUsage, "specify a group and a node"},
		{[]string{"version", "--config", "/nowhere"}, cli.ExitUsage, "read the configuration file"},
	} {
		o := call(t, "", c.args...)
		if o.code != c.code || !strings.Contains(o.err, c.want) || o.out != "" {
			t.Errorf("runnel %s: code %d, output %q, errors\n%swant code %d and %q",
				strings.Join(c.args, " "), o.code, o.out, o.err, c.code, c.want)
		}
	}
}

func TestNobodyAnswers(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		for _, args := range [][]string{
			{"stream", "list"}, {"stream", "create", "a"}, {"tail", "a"}, {"put", "a", "--random-key"}, {"bench", "produce"}, {"cluster", "status"}, {"cluster", "drain", "4f1d"}, {"top", "--once"},
		} {
			o := call(t, "x\n", append(args, "--endpoint", testnet.Addr(t))...)
			if o.code != cli.ExitUnavailable || !strings.Contains(o.err, `Start one with "runnel dev"`) {
				t.Errorf("runnel %s: code %d\n%s", strings.Join(args, " "), o.code, o.err)
			}
		}
	})
}

func TestVersion(t *testing.T) {
	t.Parallel()
	if o := call(t, "", "version"); o.code != cli.ExitOK || !strings.HasPrefix(o.out, "runnel ") {
		t.Errorf("got %+v", o)
	}
	if o := call(t, "", "--version"); o != call(t, "", "version") {
		t.Errorf("--version: %+v", o)
	}
	if o := call(t, "", "version", "--output", "json"); o.code != cli.ExitOK || !strings.Contains(o.out, `"version"`) {
		t.Errorf("got %+v", o)
	}
}

func TestCompletion(t *testing.T) {
	t.Parallel()
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		if o := call(t, "", "completion", shell); o.code != cli.ExitOK || !strings.Contains(o.out, "runnel") {
			t.Errorf("%s: code %d, %d bytes", shell, o.code, len(o.out))
		}
	}
}

func TestInspectNothing(t *testing.T) {
	t.Parallel()
	o := call(t, "", "inspect", filepath.Join(t.TempDir(), "nothing"))
	if o.code != cli.ExitNotFound || !strings.Contains(o.err, "is not a node's data directory") {
		t.Errorf("got %+v", o)
	}
}

func TestNumbersForPeople(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{cli.Number(0), "0"},
		{cli.Number(999), "999"},
		{cli.Number(1000), "1,000"},
		{cli.Number(-1234567), "-1,234,567"},
		{cli.Size(1023), "1023 B"},
		{cli.Size(1024), "1.0 KiB"},
		{cli.Size(5 << 30), "5.0 GiB"},
		{cli.Plural(1, "record"), "1 record"},
		{cli.Plural(2000, "record"), "2,000 records"},
		{cli.Hours(24), "24 hours"},
		{cli.Hours(168), "7 days"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
