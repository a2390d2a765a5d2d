package main

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

func TestRegion(t *testing.T) {
	t.Parallel()
	dev := startDev(t, t.TempDir(), "--quotas", "off", "--auth", "strict")
	operator := "--key=" + saved(t, "key.json", must(t, "", "key", "create", "--operator", "--output", "json"))
	run := func(stdin, command string) outcome {
		return call(t, stdin, append(strings.Fields(command), operator)...)
	}
	for _, c := range []struct{ stdin, command, want string }{
		{"", "stream create home --region us-east-1", "stream home created"},
		{"", "stream create orders --region eu-west-1", "000000000000/eu-west-1/orders"},
		{"", "stream create orders --region ap-south-1", ""},
		{"one\n", "put orders --random-key --region eu-west-1", ""},
		{"", "tail orders --no-follow --region eu-west-1 --endpoint 127.0.0.1:1," + dev.addr, "one\n"},
		{"", "group list orders --region eu-west-1", "no consumer groups"},
		{"", "stream list --region eu-west-1", "eu-west-1/orders"},
		{"", "delivery create copy --from orders --to lake --region eu-west-1", ""},
		{"", "delivery list --region eu-west-1", "eu-west-1/copy"},
		{"", "delivery assign-bucket shared 222222222222 --region eu-west-1", "bucket shared belongs to account"},
		{"id int\n", "schema put d.t --region eu-west-1", ""},
		{"", "schema list --region eu-west-1", "eu-west-1/d.t"},
		{"", "schema list", "There are no tables"},
		{"", "key list --region eu-west-1", ""},
		{"", "bench produce --duration 10ms --shards 1 --region eu-west-1", ""},
	} {
		if o := run(c.stdin, c.command); o.code != cli.ExitOK || !strings.Contains(o.out, c.want) {
			t.Errorf("%s: %+v, want %q", c.command, o, c.want)
		}
	}
	wantFailure(t, run("", "tail orders"), cli.ExitNotFound, "in region us-east-1", "with --region ap-south-1.",
		`A stream named "orders" exists in eu-west-1. Select that region with --region eu-west-1.`)
	wantFailure(t, run("x\n", "put home --random-key --region eu-west-1"), cli.ExitNotFound, "in region eu-west-1", `"home" exists in us-east-1. Select that region with --region us-east-1.`)
	wantFailure(t, run("", "delivery status copy"), cli.ExitNotFound, `A delivery stream named "copy" exists in eu-west-1`)
	wantFailure(t, run("", "delivery create other --from orders --to lake"), cli.ExitNotFound, `A stream named "orders" exists in eu-west-1`)
	wantFailure(t, run("x\n", "put copy --random-key --region eu-west-1"), cli.ExitNotFound, `"runnel delivery put 000000000000/eu-west-1/copy"`)
	wantFailure(t, run("x\n", "delivery put home"), cli.ExitNotFound, `"home" is a stream, not a delivery stream`, `"runnel put home"`)
	wantFailure(t, run("x\n", "put copy --random-key"), cli.ExitNotFound, "runnel stream list")
	if out := run("", "stream list").out; !strings.Contains(out, "home") || strings.Contains(out, "orders") {
		t.Errorf("with an access key, stream list must show only the cluster's region:\n%s", out)
	}
	wantFailure(t, run("", "stream list --region firehose"), cli.ExitUsage, "invalid region")
	if o := run("", "group describe orders nobody --region eu-west-1"); o.code != cli.ExitNotFound || strings.Contains(o.err, "ap-south-1") {
		t.Errorf("a missing group of a stream that exists: %+v", o)
	}

	// A key learns only of the regions that its policy covers.
	policy := saved(t, "policy.json", `{"Statement": [{"Effect": "Allow", "Action": "kinesis:*", "Resource": "*",
		"Condition": {"StringEquals": {"aws:RequestedRegion": ["us-east-1", "eu-west-1"]}}}]}`)
	limited := "--key=" + saved(t, "key.json", must(t, "", "key", "create", "--policy", policy, "--output", "json"))
	if o := call(t, "", "tail", "orders", limited); !strings.Contains(o.err, "eu-west-1") || strings.Contains(o.err, "ap-south-1") {
		t.Errorf("a limited key: %+v", o)
	}
	wantFailure(t, call(t, "", "stream", "list", "--region", "ap-south-1", limited), cli.ExitFailed, "not authorized")
	stranger := "--key=" + saved(t, "key.json", must(t, "", "key", "create", "--for-account", "111111111111", "--output", "json"))
	if o := call(t, "", "tail", "orders", "--region", "us-east-1", stranger); o.code != cli.ExitNotFound || strings.Contains(o.err, "exists in") {
		t.Errorf("a key of another account: %+v", o)
	}
}

func TestOperatorNeedsNoKeyForARegion(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir(), "--quotas", "off", "--auth", "strict")
	const region = "--region=eu-west-1"
	key := "--key=" + saved(t, "key.json", must(t, "", "key", "create", "--output", "json"))
	must(t, "", "stream", "create", "orders", region, key)
	must(t, "one\n", "put", "orders", "--random-key", region, key)

	if out := must(t, "", "cap", "stream", "orders", "--size", "1GiB", region); !strings.Contains(out, "eu-west-1/orders") {
		t.Errorf("cap stream:\n%s", out)
	}
	must(t, "", "mirror", "allow-writes", "orders", region)
	backup := t.TempDir()
	must(t, "", "backup", backup)
	must(t, "", "stream", "restore", "orders", backup, "--as", "restored", region)
	if out := must(t, "", "tail", "restored", "--no-follow", region, key); out != "one\n" {
		t.Errorf("the restored stream has %q", out)
	}

	// A key selects the account, so an invalid one must not be taken for none.
	unknown := "--key=" + saved(t, "key.json", `{"id": "AKIAEXAMPLE", "secret": "any"}`)
	wantFailure(t, call(t, "", "cap", "stream", "orders", "--size", "1GiB", region, unknown), cli.ExitFailed, "UnrecognizedClient")

	// Streams and their names still need a key.
	wantFailure(t, call(t, "", "stream", "list", region), cli.ExitFailed, "not signed")
	if o := call(t, "", "cap", "stream", "orders", "--size", "1GiB"); o.code != cli.ExitNotFound || strings.Contains(o.err, "exists in") {
		t.Errorf("a stream in another region: %+v", o)
	}
}

func TestRegionNeedsAKeyOrAnOperator(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir(), "--auth", "strict", "--local-operators", "off")
	// This command would fail later, and for another reason, if the node disclosed its region.
	wantFailure(t, call(t, "", "stream", "restore", "orders", t.TempDir(), "--region", "eu-west-1"), cli.ExitFailed, "not signed")
}

func TestStreamListShowsAllRegions(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir(), "--quotas", "off")
	must(t, "", "stream", "create", "home")
	must(t, "", "stream", "create", "orders", "--region", "eu-west-1")
	if out := must(t, "", "stream", "list"); !strings.Contains(out, "home") || !strings.Contains(out, "000000000000/eu-west-1/orders") {
		t.Errorf("stream list:\n%s", out)
	}
}
