package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
)

func TestHealth(t *testing.T) {
	t.Parallel()
	ready := true
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" {
			http.NotFound(w, r)
			return
		}
		if !ready {
			http.Error(w, "not ready: no leader", http.StatusServiceUnavailable)
			return
		}
		_, _ = w.Write([]byte("ready\n"))
	}))
	defer server.Close()
	admin := strings.TrimPrefix(server.URL, "http://")

	if o := call(t, "", "health", "--admin", admin); o.code != cli.ExitOK || o.out != "ready\n" {
		t.Errorf("of a node that is ready: %+v", o)
	}
	ready = false
	if o := call(t, "", "health", "--admin", admin); o.code != cli.ExitUnavailable || !strings.Contains(o.err, "not ready: no leader") {
		t.Errorf("of one that is not: %+v", o)
	}
	server.Close()
	if o := call(t, "", "health", "--admin", admin); o.code != cli.ExitUnavailable || !strings.Contains(o.err, "cannot reach the node") {
		t.Errorf("without a node: %+v", o)
	}
}

func TestHealthWhileTheClusterForms(t *testing.T) {
	t.Parallel()
	cfg := node.Config{DataDir: t.TempDir(), Admin: listenLoopback(t), Peer: listenLoopback(t), Expect: 3}
	cfg.Join = []string{cfg.Peer.Addr().String()}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if _, err := node.Start(ctx, cfg); err == nil {
			t.Error("one of three nodes started a cluster")
		}
	}()
	defer func() { cancel(); <-ended }()
	const want = "waiting for 3 nodes to bootstrap the cluster: found 1 so far"
	var o outcome
	testenv.Eventually(t, "the node is "+want, func() bool {
		o = call(t, "", "health", "--admin", cfg.Admin.Addr().String())
		return strings.Contains(o.err, want)
	})
	wantFailure(t, o, cli.ExitUnavailable, want)
}
