package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/local"
)

func TestKeyring(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "keyring.json")
	setenv(t, "RUNNEL_KEYRING", file)
	for _, args := range [][]string{{"list"}, {"rotate", "alias/aws/kinesis"}} {
		if o := call(t, "", append([]string{"keyring"}, args...)...); o.code != cli.ExitNotFound || !strings.Contains(o.err, "runnel keyring create") {
			t.Errorf("%v without a ring: %+v", args, o)
		}
	}
	must(t, "", "keyring", "create")
	must(t, "", "keyring", "create", "--alias", "alias/orders")
	if o := call(t, "", "keyring", "create", "--alias", "orders"); o.code != cli.ExitInUse {
		t.Errorf("a second key of that name: %+v", o)
	}
	must(t, "", "keyring", "rotate", "alias/orders")
	must(t, "", "keyring", "disable", "alias/aws/kinesis")
	if o := call(t, "", "keyring", "rotate", "alias/other"); o.code != cli.ExitNotFound {
		t.Errorf("an unknown key: %+v", o)
	}
	var keys []local.RingKeyView
	if err := json.Unmarshal([]byte(must(t, "", "keyring", "list", "--output", "json")), &keys); err != nil {
		t.Fatal(err)
	}
	if len(keys) != 2 || keys[0].State != "disabled" || keys[0].Secrets != 1 || keys[1].Secrets != 2 || keys[1].Aliases[0] != "alias/orders" {
		t.Errorf("%+v", keys)
	}
	if out := must(t, "", "keyring", "enable", keys[0].ID); !strings.Contains(out, "is enabled") {
		t.Errorf("enable says %q", out)
	}
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	secret := strings.SplitN(strings.SplitN(string(b), `"secret": "`, 2)[1], `"`, 2)[0]
	if out := must(t, "", "keyring", "list"); strings.Contains(out, secret) || !strings.Contains(out, "alias/orders") {
		t.Errorf("list says\n%s", out)
	}
	if err := os.WriteFile(file, b[1:], 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"keyring", "list"}, {"server", "--data-dir", t.TempDir()}} {
		if o := call(t, "", args...); o.code != cli.ExitCorrupt {
			t.Errorf("%v with a damaged ring: %+v", args, o)
		}
	}
}
