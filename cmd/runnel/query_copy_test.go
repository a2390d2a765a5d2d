package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestQueryWarnsOfACopyThatIsBehind(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("duckdb"); err != nil {
		testenv.Missing(t, "duckdb", "put DuckDB on PATH")
	}
	source := startDev(t, t.TempDir())
	must(t, "", "stream", "create", "orders")
	must(t, `{"n":1}`, "put", "orders", "--random-key")
	startDev(t, t.TempDir(), "--delivery-local")
	must(t, "", "mirror", "create", "m", "--from", "grpc://"+source.addr, "--stream", "orders")
	must(t, "", "mirror", "status", "m", "--wait")
	must(t, "", "mirror", "pause", "m")

	// A caught-up copy is still a heartbeat behind, so a range that ends this instant is never complete.
	for to, warned := range map[string]bool{"0s": true, "2001-01-01": false} {
		o := call(t, "", "query", "--stream", "orders", "--to", to, "SELECT count(*) FROM orders")
		if o.code != cli.ExitOK || strings.Contains(o.err, "warning: Stream orders is a copy that is behind") != warned {
			t.Errorf("up to %s: %+v", to, o)
		}
	}
}
