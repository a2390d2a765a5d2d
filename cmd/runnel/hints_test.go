package main

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/node"
)

func listenLoopback(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// The hints match the text of grpc-go's errors, so this test uses a real node's ports.
func TestWrongPortHints(t *testing.T) {
	t.Parallel()
	for _, mode := range []auth.Mode{auth.Form, auth.Strict} {
		n, err := node.Start(t.Context(), node.Config{
			DataDir: t.TempDir(), Auth: mode, HTTP: listenLoopback(t), GRPC: listenLoopback(t), Admin: listenLoopback(t),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.Close(context.Background()) })
		addr := n.Addr()
		wantFailure(t, call(t, "", "stream", "list", "--endpoint", addr.HTTP), cli.ExitFailed, "port for AWS clients", endpointPortHint)
		wantFailure(t, call(t, "", "health", "--admin", addr.HTTP), cli.ExitUnavailable, "is the port for AWS clients", "--admin takes the node's admin address, on port 7071 by default.")
		if mode == auth.Form { // authentication does not affect these ports' responses
			wantFailure(t, call(t, "", "stream", "list", "--endpoint", addr.Admin), cli.ExitUnavailable, "probably the admin port", endpointPortHint)
			wantFailure(t, call(t, "", "health", "--admin", addr.GRPC), cli.ExitUnavailable, "gRPC or peer port", "--admin takes the node's admin address, on port 7071 by default.")
		}
	}
}

func TestUsageHints(t *testing.T) {
	t.Parallel()
	const nowhere = " --endpoint 127.0.0.1:1"
	for command, want := range map[string]string{
		"stream list --endpoint http://127.0.0.1:1":                "write the host:port of a node's gRPC API",
		"health --admin http://127.0.0.1:1":                        "is a URL: write only host:port",
		"put s hello --random-key" + nowhere:                       "echo 'TEXT' | runnel put",
		"put s hello world --random-key" + nowhere:                 "echo 'TEXT' | runnel put",
		"put s --random-key " + strings.Repeat("x", 300) + nowhere: "echo 'TEXT' | runnel put",
		"delivery put d hello" + nowhere:                           "echo 'TEXT' | runnel delivery put",
		"delivery create d --to ./out" + nowhere:                   "start the node with --delivery-to DIR",
		"delivery create d --to /srv/out" + nowhere:                "start the node with --delivery-to DIR",
		"delivery update d --to file:///srv/out" + nowhere:         "start the node with --delivery-to DIR",
	} {
		wantFailure(t, call(t, "", strings.Fields(command)...), cli.ExitUsage, want)
	}
}

const endpointPortHint = "--endpoint takes the node's gRPC address, on port 7070 by default."
