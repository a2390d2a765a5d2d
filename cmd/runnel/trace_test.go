package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

// What is put is told to a collector, at the latest when the node stops.
func TestTracesReachACollector(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var told bytes.Buffer
	paths := map[string]bool{}
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		paths[r.URL.Path] = true
		_, _ = io.Copy(&told, r.Body)
	}))
	defer collector.Close()
	dev := startDev(t, t.TempDir(), "--trace-to", collector.URL, "--trace-sample", "1")
	must(t, "", "stream", "create", "orders")
	must(t, "hello\n", "put", "orders", "--partition-key", "k")
	if o := dev.stop(); o.code != cli.ExitOK {
		t.Fatalf("stop: %+v", o)
	}
	mu.Lock()
	defer mu.Unlock()
	for _, want := range []string{"service.name", "/runnel.v1.StreamService/CreateStream", "/runnel.v1.RecordService/PutStream", "commit"} {
		if !bytes.Contains(told.Bytes(), []byte(want)) {
			t.Errorf("the collector never hears of %s", want)
		}
	}
	if len(paths) != 1 || !paths["/v1/traces"] {
		t.Errorf("asked for %v", paths)
	}
}
