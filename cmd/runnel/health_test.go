package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestHealth(t *testing.T) {
	isolate(t)
	ready := true
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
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
	defer node.Close()
	admin := strings.TrimPrefix(node.URL, "http://")

	if o := call(t, "", "health", "--admin", admin); o.code != exitOK || o.out != "ready\n" {
		t.Errorf("of a node that is ready: %+v", o)
	}
	ready = false
	if o := call(t, "", "health", "--admin", admin); o.code != exitUnavailable || !strings.Contains(o.err, "not ready: no leader") {
		t.Errorf("of one that is not: %+v", o)
	}
	node.Close()
	if o := call(t, "", "health", "--admin", admin); o.code != exitUnavailable || !strings.Contains(o.err, "cannot reach the node") {
		t.Errorf("without a node: %+v", o)
	}
}
