package main

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

func TestFilterCommands(t *testing.T) {
	t.Parallel()
	n := startDev(t, t.TempDir(), "--quotas", "off")
	c, err := client.New(n.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	must(t, "", "stream", "create", "s", "--shards", "1")
	must(t, "{\"n\":1}\n{\"n\":2}\ntext\n", "put", "s", "--partition-key", "k")
	long := `{"n":1,"pad":"` + strings.Repeat("x", 200) + `"}`
	aggregate := packing.Join([]client.Record{{PartitionKey: "a", Data: []byte(`{"n":3}`)}, {PartitionKey: "b", Data: packing.Compress([]byte(long))}})
	if _, err := c.Put(t.Context(), "s", client.Record{PartitionKey: "k", Data: aggregate}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Heartbeat(t.Context(), "s", client.Heartbeat{Group: "g", Member: "m"}); err != nil {
		t.Fatal(err)
	}
	const pattern, skipped = `{"data":{"n":[1]}}`, "skipped 1 record whose data is not JSON"
	expect := func(command string, code int, out, errs string) {
		t.Helper()
		if o := call(t, "", strings.Fields(command)...); o.code != code || !strings.Contains(o.out, out) || !strings.Contains(o.err, errs) {
			t.Errorf("%s: got %+v, want code %d, %q and %q", command, o, code, out, errs)
		}
	}
	for flags, want := range map[string]string{
		"--filter " + pattern:          "{\"n\":1}\n" + string(aggregate) + "\n",
		"--unpack":                     "{\"n\":1}\n{\"n\":2}\ntext\n{\"n\":3}\n" + long + "\n",
		"--unpack --filter " + pattern: "{\"n\":1}\n" + long + "\n",
	} {
		if got := must(t, "", strings.Fields("tail s --no-follow "+flags)...); got != want {
			t.Errorf("%s: got %q, want %q", flags, got, want)
		}
	}
	expect("tail s --no-follow --unpack --output json --filter "+pattern, cli.ExitOK, `"subSequence":1}`, skipped)
	expect(`tail s --filter {"n":[1]}`, cli.ExitUsage, "", `under "data"`)
	expect("filter set s "+pattern, cli.ExitUsage, "", "either --consumer or --group")
	if o := call(t, "", "filter", "set", "s", pattern, "--group", "g"); o.code == cli.ExitOK || !strings.Contains(o.err, "stop them first") {
		t.Errorf("a group with a member: got %+v", o)
	}
	if _, err := c.Heartbeat(t.Context(), "s", client.Heartbeat{Group: "g", Member: "m", Leave: true}); err != nil {
		t.Fatal(err)
	}
	must(t, "", "filter", "set", "s", pattern, "--group", "g")
	expect("group describe s g", cli.ExitOK, pattern, "")
	expect("filter list s", cli.ExitOK, pattern, "")
	expect("filter list s --output json", cli.ExitOK, `"notJson": 3`, "")
	must(t, "", "filter", "remove", "s", "--group", "g")
	if got := must(t, "", "filter", "list", "s"); strings.Contains(got, pattern) {
		t.Errorf("after the removal: %s", got)
	}
}
