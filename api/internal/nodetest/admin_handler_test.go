package nodetest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/adminapi"
	"github.com/runnel-io/runnel/node/observe"
)

func get(t *testing.T, h http.Handler, method, path string) (int, string) {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(method, path, nil))
	body, err := io.ReadAll(w.Result().Body)
	if err != nil {
		t.Fatal(err)
	}
	return w.Code, string(body)
}

func TestHandler(t *testing.T) {
	var fault error
	cfg := adminapi.Config{Ready: func(context.Context) error { return fault }, Registry: observe.NewRegistry()}
	h := adminapi.New(cfg)
	cfg.Pprof = true
	profiled := adminapi.New(cfg)

	for _, c := range []struct {
		name         string
		h            http.Handler
		method, path string
		fault        error
		status       int
		has          string
	}{
		{"alive", h, "GET", "/healthz", nil, 200, "alive"},
		{"alive, not ready", h, "GET", "/healthz", errors.New("no leader"), 200, "alive"},
		{"ready", h, "GET", "/readyz", nil, 200, "ready\n"},
		{"not ready says why", h, "GET", "/readyz", errors.New("no leader"), 503, "not ready: no leader"},
		{"forming", h, "GET", "/readyz", fmt.Errorf("%w: the cluster is forming", context.DeadlineExceeded), 503, "not ready: the cluster is forming\n"},
		{"slow", h, "GET", "/readyz", fmt.Errorf("data group 1: %w", context.DeadlineExceeded), 503, "not ready: data group 1: no response within 800ms\n"},
		{"metrics", h, "GET", "/metrics", nil, 200, "go_goroutines"},
		{"no profiles unless asked for", h, "GET", "/debug/pprof/heap", nil, 404, ""},
		{"profiles", profiled, "GET", "/debug/pprof/heap?debug=1", nil, 200, "heap profile"},
		{"only reading", h, "POST", "/readyz", nil, 405, ""},
		{"nothing else", h, "GET", "/else", nil, 404, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			fault = c.fault
			status, body := get(t, c.h, c.method, c.path)
			if status != c.status || !strings.Contains(body, c.has) {
				t.Fatalf("%d %q, want %d with %q", status, body, c.status, c.has)
			}
		})
	}
}

// A node that hangs must not hang its probes.
func TestReadyIsBounded(t *testing.T) {
	h := adminapi.New(adminapi.Config{
		Ready:    func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
		Registry: observe.NewRegistry(),
	})
	if status, body := get(t, h, "GET", "/readyz"); status != 503 {
		t.Fatalf("%d %q", status, body)
	}
}

// After DNS rebinding a page reads this port under its own host name, and sends no Origin.
func TestBrowsersUnderForeignHosts(t *testing.T) {
	h := adminapi.New(adminapi.Config{Registry: observe.NewRegistry(), Pprof: true, CORSOrigins: []string{"http://node1:9090"}})
	const browser = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"
	for _, c := range []struct {
		url, agent string
		status     int
	}{
		{"http://page.example:9090/metrics", browser, 403},
		{"http://page.example:9090/debug/pprof/", browser, 403},
		{"http://page.example:9090/healthz", browser, 200},
		{"http://page.example:9090/metrics", "Prometheus/3.5.0", 200},
		{"http://127.0.0.1:9090/metrics", browser, 200},
		{"http://node1:9090/metrics", browser, 200},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, c.url, nil)
		r.Header.Set("User-Agent", c.agent)
		if h.ServeHTTP(w, r); w.Code != c.status {
			t.Errorf("%s by %s: %d, want %d", c.url, c.agent, w.Code, c.status)
		}
	}
}
