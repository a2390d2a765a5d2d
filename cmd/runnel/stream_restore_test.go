package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

func TestStreamRestoreWarnsOfTheEarlierStream(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir())
	dir := t.TempDir()
	for _, data := range []string{"lost", "recreated"} {
		must(t, "", "stream", "create", "orders")
		must(t, data, "put", "orders", "--random-key")
		must(t, "", "backup", dir)
		must(t, "", "stream", "delete", "orders")
	}
	o := call(t, "", "stream", "restore", "orders", dir, "--dry-run")
	advice := regexp.MustCompile(`earlier stream .* add --backup (\S+)\.\n`).FindStringSubmatch(o.err)
	if o.code != cli.ExitOK || advice == nil {
		t.Fatalf("got %+v", o)
	}
	if o := call(t, "", "stream", "restore", "orders", dir, "--backup", advice[1]); o.code != cli.ExitOK || strings.Contains(o.err, "warning") {
		t.Errorf("with the advised backup: %+v", o)
	}
	if out := must(t, "", "tail", "orders", "--no-follow"); out != "lost\n" {
		t.Errorf("the restored stream has %q", out)
	}
}

func TestStreamRestoreNamesItsReaders(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir())
	dir := t.TempDir()
	must(t, "", "stream", "create", "orders")
	must(t, `{"n":1}`, "put", "orders", "--random-key")
	time.Sleep(5 * time.Millisecond)
	since := cli.Moment(time.Now())
	must(t, `{"n":2}`, "put", "orders", "--random-key")
	must(t, "", "backup", dir)
	must(t, "", "delivery", "create", "archive", "--from", "orders", "--to", "lake/orders/")
	for _, app := range []string{"running", "stopped"} {
		must(t, "", "app", "create", app, "--source", "orders", "--sql", "SELECT STREAM n FROM orders")
	}
	must(t, "", "app", "start", "running")
	must(t, "", "stream", "delete", "orders")

	wantFailure(t, call(t, "", "stream", "restore", "orders", dir, "--since", "soon"), cli.ExitUsage, "--since: invalid time")
	const warning = "processed again by delivery stream archive, SQL application running. "
	for _, step := range []struct {
		as     string
		warned bool
	}{{"other", false}, {"orders", true}, {"orders", false}} { // the last has nothing left to do
		o := call(t, "", "stream", "restore", "orders", dir, "--as", step.as, "--since", since)
		if o.code != cli.ExitOK || strings.Contains(o.err, warning) != step.warned {
			t.Errorf("as %s: %+v", step.as, o)
		}
	}
	if out := must(t, "", "tail", "orders", "--no-follow"); out != `{"n":2}`+"\n" {
		t.Errorf("the restored stream has %q", out)
	}
}
