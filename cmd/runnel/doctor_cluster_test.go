package main

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// The cluster itself must report its settings: this doctor sees no configuration.
func TestDoctorWarnsAboutALoneStrictNode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNodeCommand(t, t.TempDir(), "server", "--peer", testnet.Addr(t), "--bootstrap-expect", "1", "--auth", "strict", "--log-level", "error")
		out := call(t, "", "doctor", "--look", "cluster", "--endpoint", n.addr).out
		for _, want := range []string{"the metadata group has 1 of 3 replicas", "group 1 has 1 of 3 replicas", "--auth strict without peer certificates"} {
			if !strings.Contains(out, want) {
				t.Errorf("no warning %q in\n%s", want, out)
			}
		}
	})
}
