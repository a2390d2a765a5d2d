package main

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
)

func TestClusterStrictAuth(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := startTestNodes(t, 3, func(cfg *node.Config) { cfg.Auth = auth.Strict })
		expect := func(command string, code int, text string) {
			t.Helper()
			if o := call(t, "", words("cluster strict-auth "+command)...); o.code != code || !strings.Contains(o.out+o.err, text) {
				t.Fatalf("%q: got %+v, want code %d and %q", command, o, code, text)
			}
		}
		restartWith(nodes[2], func(cfg *node.Config) { cfg.Auth = auth.Form })
		awaitAlarm(t, health.SettingDiffers, `--auth is "form" on node `+nodes[2].ID())
		expect("require", cli.ExitInUse, nodes[2].ID())
		expect("--output json", cli.ExitOK, `"required": false`)
		restartWith(nodes[2], func(cfg *node.Config) { cfg.Auth = auth.Strict })
		awaitAlarms(t)
		expect("require", cli.ExitOK, "the cluster requires --auth strict")
		expect("--output json", cli.ExitOK, `"required": true`)
		expect("lift", cli.ExitOK, "does not require")
		expect("on", cli.ExitUsage, `"require", "lift"`)
	})
}
