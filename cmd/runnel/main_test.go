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
	code := runIn(t.Context(), t, args, stdio{strings.NewReader(stdin), &out, &errs})
	return outcome{code, out.String(), errs.String()}
}

func TestUsageErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args []string
		code int
		want string // in standard error
	}{
		{[]string{"steram", "list"}, exitUsage, `unknown command "steram"; did you mean "stream"?`},
		{[]string{"stream", "lst"}, exitUsage, `unknown command "lst"; did you mean "list"?`},
		{[]string{"stream", "create"}, exitUsage, "specify one stream"},
		{[]string{"stream", "create", "a b"}, exitUsage, "a b"},
		{[]string{"stream", "create", "a", "--shards", "0"}, exitUsage, "--shards: 0 is not between 1 and"},
		{[]string{"stream", "create", "a", "--shards", "x", "--retention", "1h", "--output", "xml"}, exitUsage, "3 invalid settings"},
		{[]string{"stream", "create", "a", "--retention", "24h30m"}, exitUsage, "not a whole number of hours"},
		{[]string{"stream", "reshard", "a"}, exitUsage, "--shards"},
		{[]string{"stream", "list", "--colour"}, exitUsage, "unknown flag: --colour"},
		{[]string{"dev", "now"}, exitUsage, "now"},
		{[]string{"dev", "--http", "nonsense", "--quotas", "maybe"}, exitUsage, "2 invalid settings"},
		{[]string{"put", "a"}, exitUsage, "specify the partition keys"},
		{[]string{"put", "a", "--random-key", "--partition-key", "k"}, exitUsage, "choose only one"},
		{[]string{"put", "a", "--key-field", "user..id"}, exitUsage, "is not a path"},
		{[]string{"put", "a", "--partition-key", strings.Repeat("k", 257)}, exitUsage, "at most 256"},
		{[]string{"put", "a", "/nowhere/at/all", "--random-key"}, exitUsage, "no such file"},
		{[]string{"put", "a", "/", "--random-key"}, exitUsage, "is a directory"},
		{[]string{"tail", "a", "--from", "yesterday"}, exitUsage, "use horizon, latest, a time"},
		{[]string{"tail", "a", "--shard", "seven"}, exitUsage, "is not a shard id"},
		{[]string{"bench", "produce", "--rate", "fast", "--keys", "even", "--size", "-1"}, exitUsage, "3 invalid settings"},
		{[]string{"bench", "produce", "--sizes", "/nowhere"}, exitUsage, "no such file"},
		{[]string{"bench", "produce", "--html", "/nowhere/at/all"}, exitUsage, "no such file"},
		{[]string{"bench", "compare", "a"}, exitUsage, "specify two reports"},
		{[]string{"bench", "merge", "/"}, exitUsage, "is a directory"},
		{[]string{"top"}, exitUsage, "must be a terminal"},
		{[]string{"top", "--output", "json"}, exitUsage, "requires --once"},
		{[]string{"inspect"}, exitUsage, "specify one data directory"},
		{[]string{"key", "disable"}, exitUsage, "specify one access key"},
		{[]string{"key", "create", "--policy", "/nowhere/at/all"}, exitUsage, "no such file"},
		{[]string{"dev", "--auth", "maybe"}, exitUsage, "is not one of off, form, strict"},
		{[]string{"cluster", "staus"}, exitUsage, `did you mean "status"?`},
		{[]string{"cluster", "drain"}, exitUsage, "specify one node"},
		{[]string{"cluster", "add", "somewhere"}, exitUsage, `"somewhere" is not an address`},
		{[]string{"cluster", "transfer", "x", "4f1d"}, exitUsage, `invalid group "x"`},
		{[]string{"cluster", "rebuild", "1"}, exitUsage, "specify a group and a node"},
		{[]string{"version", "--config", "/nowhere"}, exitUsage, "read the configuration file"},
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
			if o.code != exitUnavailable || !strings.Contains(o.err, `Start one with "runnel dev"`) {
				t.Errorf("runnel %s: code %d\n%s", strings.Join(args, " "), o.code, o.err)
			}
		}
	})
}

func TestVersion(t *testing.T) {
	t.Parallel()
	if o := call(t, "", "version"); o.code != exitOK || !strings.HasPrefix(o.out, "runnel ") {
		t.Errorf("got %+v", o)
	}
	if o := call(t, "", "--version"); o != call(t, "", "version") {
		t.Errorf("--version: %+v", o)
	}
	if o := call(t, "", "version", "--output", "json"); o.code != exitOK || !strings.Contains(o.out, `"version"`) {
		t.Errorf("got %+v", o)
	}
}

func TestCompletion(t *testing.T) {
	t.Parallel()
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		if o := call(t, "", "completion", shell); o.code != exitOK || !strings.Contains(o.out, "runnel") {
			t.Errorf("%s: code %d, %d bytes", shell, o.code, len(o.out))
		}
	}
}

func TestInspectNothing(t *testing.T) {
	t.Parallel()
	o := call(t, "", "inspect", filepath.Join(t.TempDir(), "nothing"))
	if o.code != exitNotFound || !strings.Contains(o.err, "is not a node's data directory") {
		t.Errorf("got %+v", o)
	}
}

func TestNumbersForPeople(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{number(0), "0"},
		{number(999), "999"},
		{number(1000), "1,000"},
		{number(-1234567), "-1,234,567"},
		{size(1023), "1023 B"},
		{size(1024), "1.0 KiB"},
		{size(5 << 30), "5.0 GiB"},
		{plural(1, "record"), "1 record"},
		{plural(2000, "record"), "2,000 records"},
		{retention(24), "24 hours"},
		{retention(168), "7 days"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
