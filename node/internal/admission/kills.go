package admission

import (
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/exec/sandbox"
)

// ReportKills logs and counts the child processes that are killed for lack of memory, until stop is called.
func ReportKills(r prometheus.Registerer, log *slog.Logger) (stop func()) {
	kills := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "runnel_memory_child_kills_total", Help: "Child processes that the node killed because its container was nearly out of memory.",
	}, []string{"kind"})
	for _, kind := range []sandbox.Kind{sandbox.Query, sandbox.Function, sandbox.Job} {
		kills.WithLabelValues(string(kind))
	}
	r.MustRegister(kills)
	return sandbox.ObserveKills(func(k sandbox.Kill) {
		kills.WithLabelValues(string(k.Kind)).Inc()
		log.Warn("killed the largest child process because the container is nearly out of memory; raise its limit, or run less at once",
			"kind", k.Kind, "name", k.Name, "used_mib", k.Bytes>>20, "limit_mib", k.LimitBytes>>20)
	})
}
