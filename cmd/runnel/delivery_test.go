package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// written is what all objects below a directory hold, by name.
func written(t *testing.T, dir string) (content string, names []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if os.IsNotExist(err) || err == nil && e.IsDir() {
			return nil
		}
		b, err := os.ReadFile(name)
		content, names = content+string(b), append(names, name)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return content, names
}

// awaitDeliveryStatus waits until the status of a delivery stream contains text.
func awaitDeliveryStatus(t *testing.T, name, text string) {
	t.Helper()
	testenv.EventuallyNoError(t, "the status contains "+text, func() error {
		if status := must(t, "", "delivery", "status", name); !strings.Contains(status, text) {
			return errors.New(status)
		}
		return nil
	})
}

func TestDeliveryCommands(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	startDev(t, filepath.Join(t.TempDir(), "data"), "--quotas", "off", "--delivery-to", to)
	must(t, "", "delivery", "create", "clicks", "--to", "lake/c/", "--buffer-for", "0s")
	awaitDeliveryStatus(t, "clicks", "no deliveries so far")
	text, _ := lines(100)
	if out := must(t, text, "delivery", "put", "clicks"); out != "100 lines stored\n" {
		t.Errorf("put says %q", out)
	}
	var got string
	var names []string
	testenv.Eventually(t, "all lines are delivered", func() bool {
		got, names = written(t, filepath.Join(to, "lake", "c"))
		return len(got) >= len(text)
	})
	if got != text {
		t.Errorf("%d files have %d bytes of %d", len(names), len(got), len(text))
	}
	if out := must(t, "", "delivery", "describe", "clicks"); !strings.Contains(out, "after 0s or 5.0 MiB") {
		t.Errorf("described as\n%s", out)
	}
	if o := call(t, "", "delivery", "update", "clicks"); o.code != cli.ExitUsage {
		t.Errorf("an update of nothing: %+v", o)
	}
	must(t, "", "delivery", "update", "clicks", "--to", "lake/new/", "--buffer-size", "7")
	if out := must(t, "", "delivery", "describe", "clicks"); !strings.Contains(out, "after 0s or 7.0 MiB") || !strings.Contains(out, "lake/new/") {
		t.Errorf("after an update described as\n%s", out)
	}
	if out := must(t, "", "delivery", "tag", "clicks", "team=web", "cost=7"); !strings.Contains(out, "team") {
		t.Errorf("tagged as\n%s", out)
	}
	if out := must(t, "", "delivery", "tag", "clicks", "--remove", "cost", "--output", "json"); strings.Join(strings.Fields(out), "") != `{"team":"web"}` {
		t.Errorf("with one tag less: %s", out)
	}
	must(t, "", "delivery", "pause", "clicks")
	for _, args := range [][]string{{"list"}, {"describe", "clicks"}, {"status", "clicks"}} {
		if out := must(t, "", append([]string{"delivery"}, args...)...); !strings.Contains(out, "paused") {
			t.Errorf("%v does not show the pause:\n%s", args, out)
		}
	}
	if out := must(t, "", "delivery", "resume", "--all"); out != "resumed 1 delivery stream\n" {
		t.Errorf("resume --all prints %q", out)
	}
	if out := must(t, "", "delivery", "resume", "clicks"); out != "resumed delivery stream clicks\n" {
		t.Errorf("resume prints %q", out)
	}
	if o := call(t, "", "delivery", "resume", "clicks", "--all"); o.code != cli.ExitUsage {
		t.Errorf("a name and --all: %+v", o)
	}
	must(t, "", "delivery", "encrypt", "clicks")
	if out := must(t, "", "delivery", "describe", "clicks"); !strings.Contains(out, "alias/aws/kinesis") {
		t.Errorf("encrypted it is described as\n%s", out)
	}
	must(t, "", "delivery", "encrypt", "clicks", "--off")
	must(t, "", "delivery", "delete", "clicks")
	must(t, "", "delivery", "create", "slow", "--to", "lake/slow/")
	must(t, "x\n", "delivery", "put", "slow")
	awaitDeliveryStatus(t, "slow", "records are being buffered: each shard delivers after 5m0s or at 5.0 MiB")
	for _, c := range []struct {
		args []string
		hint string
	}{
		{[]string{"put", "missing"}, "runnel delivery list"},
		{[]string{"create", "d", "--to", "lake", "--from", "missing"}, "runnel stream list"},
	} {
		o := call(t, "x\n", append([]string{"delivery"}, c.args...)...)
		if o.code != cli.ExitNotFound || !strings.Contains(o.err, c.hint) || o.out != "" {
			t.Errorf("%v: %+v", c.args, o)
		}
	}
}
