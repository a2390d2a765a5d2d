//go:build integration

package processes_test

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/processes"
)

func TestEnvironmentAndWrapper(t *testing.T) {
	t.Setenv("AWS_SECRET_ACCESS_KEY", "of the user")
	shell := processes.Program{Binary: "sh", Wrapper: []string{"env", "WRAPPED=yes"}, Env: []string{"A=1"}}
	r := shell.With("A=2").Run(t, "-c", `echo "$A $WRAPPED [$AWS_SECRET_ACCESS_KEY]"; echo problem >&2; exit 3`)
	if r.Stdout != "2 yes []\n" || r.Stderr != "problem\n" || r.Code != 3 || r.Err() == nil {
		t.Errorf("the result is %+v", r)
	}
}

func TestNodes(t *testing.T) {
	runnel := processes.Runnel(t)
	t.Run("restart", func(t *testing.T) {
		n := processes.StartDev(t, runnel)
		n.CLI().MustRun(t, "stream", "create", "orders")
		n.Kill()
		if n.Running() || n.Ready() == nil || n.Wait() != -1 {
			t.Error("the node survived SIGKILL")
		}
		n.Start()
		if out := n.CLI().MustRun(t, "stream", "list"); !strings.Contains(out, "orders") {
			t.Errorf("the streams after a restart: %s", out)
		}
		if count, err := n.Metric("go_goroutines"); count == 0 || err != nil {
			t.Errorf("go_goroutines is %v, %v", count, err)
		}
		if _, err := n.Metric("go_goroutines", `no="label"`); err == nil {
			t.Error("a missing series has a value")
		}
		n.Stop()
	})
	t.Run("failed start", func(t *testing.T) {
		n := processes.NewNode(t, runnel, "dev", "--no-such-flag")
		n.Launch()
		if n.WaitAnnounced() || n.Wait() != 2 || !strings.Contains(n.Log(), "no-such-flag") {
			t.Errorf("exit code %d, output:\n%s", n.Wait(), n.Log())
		}
	})
	t.Run("three nodes in one process", func(t *testing.T) {
		n := processes.StartDev(t, runnel, "--nodes", "3")
		all := n.Announced()
		if len(all) != 3 {
			t.Fatalf("the addresses are %v, in:\n%s", all, n.Log())
		}
		n.Addresses = all[2]
		n.WaitReady()
		n.CLI().MustRun(t, "stream", "list")
	})
}
