package adminapi

import (
	"context"
	"fmt"
	"net/http"
	"net/http/pprof"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/runnel-io/runnel/internal/lib/origin"
)

// readyTimeout is how long a node may take to show that it takes records. It is
// shorter than what probes wait, so that they hear why.
const readyTimeout = 800 * time.Millisecond

// Config is what the handler shows.
type Config struct {
	// Ready returns nil if the node takes records, or why not. It honours ctx.
	Ready    func(ctx context.Context) error
	Registry *prometheus.Registry
	Pprof    bool
	// CORSOrigins are the origins that browsers may use besides loopback ones, or "*" for all.
	CORSOrigins []string
}

// New returns the handler. It may be used by any number of goroutines.
func New(cfg Config) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { say(w, http.StatusOK, "alive") })
	mux.HandleFunc("GET /readyz", cfg.ready)
	mux.Handle("GET /metrics", promhttp.HandlerFor(cfg.Registry, promhttp.HandlerOpts{
		Registry: cfg.Registry, MaxRequestsInFlight: 4, Timeout: 30 * time.Second,
	}))
	if cfg.Pprof {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
		mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	}
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		say(w, http.StatusOK, "runnel: /healthz /readyz /metrics")
	})
	origins := origin.NewPolicy(cfg.CORSOrigins)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Probes are exempt, because some health checkers identify themselves as browsers.
		if err := origins.CheckRead(r); err != nil && r.URL.Path != "/healthz" && r.URL.Path != "/readyz" {
			say(w, http.StatusForbidden, err.Error())
			return
		}
		mux.ServeHTTP(w, r)
	})
}

func (c Config) ready(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), readyTimeout)
	defer cancel()
	if err := c.Ready(ctx); err != nil {
		say(w, http.StatusServiceUnavailable, "not ready: "+reason(err))
		return
	}
	say(w, http.StatusOK, "ready")
}

// reason words a readiness error without the expiry of readyTimeout, which is how every wait for a
// node that is not ready ends and so explains nothing.
func reason(err error) string {
	expired := context.DeadlineExceeded.Error()
	return strings.NewReplacer(expired+": ", "", expired, "no response within "+readyTimeout.String()).Replace(err.Error())
}

func say(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = fmt.Fprintln(w, text) // a client that left does not read it
}
