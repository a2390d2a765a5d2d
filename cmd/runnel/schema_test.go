package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

func TestSchemaCommands(t *testing.T) {
	t.Parallel()
	startDev(t, filepath.Join(t.TempDir(), "data"), "--quotas", "off")
	const records = `{"id": 1, "the name": "ann"}` + "\n" + `{"id": 2, "tags": ["a"]}` + "\n"
	columns := must(t, records, "schema", "infer")
	if columns != "id          bigint\n`the name`  string\ntags        array<string>\n" {
		t.Errorf("inferred:\n%s", columns)
	}
	must(t, "", "stream", "create", "users")
	must(t, records, "put", "users", "--partition-key", "k")
	if got := must(t, "", "schema", "infer", "--from", "users"); got != columns {
		t.Errorf("inferred from a stream:\n%s", got)
	}
	if got := must(t, "", "schema", "infer", "--from", "users", "--limit", "1"); strings.Contains(got, "tags") {
		t.Errorf("inferred from one record:\n%s", got)
	}
	if got := must(t, columns, "schema", "put", "web.users", "--partition-keys", "year int, month int"); got != "web.users has 3 columns, version 0\n" {
		t.Errorf("put says %q", got)
	}
	json := must(t, "", "schema", "get", "web.users", "--output", "json")
	must(t, json, "schema", "put", "web.users", "-")
	for _, version := range []string{"0", "1"} {
		if got := must(t, "", "schema", "get", "web.users", "--table-version", version); !strings.Contains(got, "the name  string\n") || !strings.Contains(got, "month     int  (partition key)") {
			t.Errorf("version %s:\n%s", version, got)
		}
	}
	if got := must(t, "", "schema", "list", "web"); !strings.Contains(got, "web.users  3        1") {
		t.Errorf("listed:\n%s", got)
	}
	must(t, "", "schema", "delete", "web.users")
	for _, c := range []struct {
		in, hint string
		args     []string
		code     int
	}{
		{"", "runnel schema list", []string{"get", "web.users"}, cli.ExitNotFound},
		{"", "runnel stream list", []string{"infer", "--from", "missing"}, cli.ExitNotFound},
		{"id", `line 1: column "id": expected a type such as bigint`, []string{"put", "web.users"}, cli.ExitUsage},
		{"[1]", "not a JSON object", []string{"infer"}, cli.ExitUsage},
		{"", "DATABASE.TABLE", []string{"get", "users"}, cli.ExitUsage},
	} {
		if o := call(t, c.in, append([]string{"schema"}, c.args...)...); o.code != c.code || !strings.Contains(o.err, c.hint) || o.out != "" {
			t.Errorf("%v: %+v", c.args, o)
		}
	}
}
