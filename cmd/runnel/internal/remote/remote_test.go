package remote

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/stream"
)

// outcome is what a command printed, and its exit code.
type outcome struct {
	code     int
	out, err string
}

// execute runs a command whose action calls no node, without the user's own settings.
func execute(t *testing.T, about Resource, do func(r *Remote) error, args ...string) outcome {
	t.Helper()
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	var out, errs strings.Builder
	r := New(cli.Stdio{Out: &out, Err: &errs}, about, "table", "json")
	cmd := r.Bind(&cobra.Command{Use: "try", SilenceErrors: true, SilenceUsage: true}, func(context.Context, *client.Client, []string) error {
		return do(r)
	})
	cmd.SetArgs(append([]string{}, args...))
	code, noVariables := cli.ExitOK, func(string) (string, bool) { return "", false }
	if err := cmd.ExecuteContext(context.WithValue(t.Context(), cli.EnvironmentKey{}, noVariables)); err != nil {
		code = cli.Report(&errs, cmd, err)
	}
	return outcome{code, out.String(), errs.String()}
}

func TestPrinting(t *testing.T) {
	list := func(names ...string) func(*Remote) error {
		return func(r *Remote) error {
			return List(r, names, "100% empty", []string{"NAME", "SIZE"}, func(t *cli.Table, name string) { t.Row(name, len(name)) })
		}
	}
	done := func(err error) func(*Remote) error {
		return func(r *Remote) error { return r.Done(err, "%d deleted", 2) }
	}
	result := func(r *Remote) error { return r.Result(7, "%d found", 7) }
	for name, c := range map[string]struct {
		do         func(*Remote) error
		text, json outcome
	}{
		"list":       {list("a"), outcome{out: "NAME  SIZE\na     1\n"}, outcome{out: "[\n  \"a\"\n]\n"}},
		"empty list": {list(), outcome{out: "100% empty\n"}, outcome{out: "[]\n"}},
		"result":     {result, outcome{out: "7 found\n"}, outcome{out: "7\n"}},
		"done":       {done(nil), outcome{out: "2 deleted\n"}, outcome{err: "2 deleted\n"}},
		"failed":     {done(errors.New("no")), outcome{cli.ExitFailed, "", "try: no\n"}, outcome{cli.ExitFailed, "", "try: no\n"}},
	} {
		if got := execute(t, Cluster, c.do); got != c.text {
			t.Errorf("%s: got %+v, want %+v", name, got, c.text)
		}
		if got := execute(t, Cluster, c.do, "--output", "json"); got != c.json {
			t.Errorf("%s as JSON: got %+v, want %+v", name, got, c.json)
		}
	}
}

func TestResourceChoosesTheHint(t *testing.T) {
	things := Resource{ListHint: "List the things.", NoHint: FixedLimits}
	for _, c := range []struct {
		about Resource
		err   stream.Code
		code  int
		hint  string
	}{
		{Cluster, stream.CodeNotFound, cli.ExitNotFound, "  Run \"runnel stream list\" to list the streams.\n"},
		{things, stream.CodeNotFound, cli.ExitNotFound, "  List the things.\n"},
		{Cluster, stream.CodeLimitExceeded, cli.ExitFailed, "  Try again later, or run the node with --quotas off.\n"},
		{things, stream.CodeLimitExceeded, cli.ExitFailed, ""},
		{things, stream.CodeInUse, cli.ExitInUse, ""},
	} {
		got := execute(t, c.about, func(*Remote) error { return stream.Errorf(c.err, "no") })
		if _, hint, _ := strings.Cut(got.err, "\n"); got.code != c.code || hint != c.hint {
			t.Errorf("%v of %+v: got %+v, want code %d and the hint %q", c.err, c.about, got, c.code, c.hint)
		}
	}
}

// A key file may have unknown members, but those that "runnel key create" prints must have their types.
func TestKeyFileMembers(t *testing.T) {
	for member, want := range map[string]int{`"policies": []`: cli.ExitOK, `"note": 1`: cli.ExitOK, `"policies": "all"`: cli.ExitUsage, `"account": 1`: cli.ExitUsage} {
		file := filepath.Join(t.TempDir(), "key.json")
		if err := os.WriteFile(file, []byte(`{"id": "a", "secret": "b", `+member+`}`), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := execute(t, Cluster, func(*Remote) error { return nil }, "--key", file); got.code != want {
			t.Errorf("%s: got %+v, want code %d", member, got, want)
		}
	}
}

func TestTimeoutHintNamesTheFamily(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	got := execute(t, Cluster, func(r *Remote) error { return r.TimedOut(ctx, ctx.Err(), "delivery", "clicks") })
	if got.code != cli.ExitUnavailable || !strings.Contains(got.err, `"runnel delivery describe clicks"`) {
		t.Errorf("got %+v", got)
	}
}
