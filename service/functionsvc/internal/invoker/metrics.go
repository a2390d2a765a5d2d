package invoker

import (
	"cmp"
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/exec/procpool"
	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/metricsvc"
	"github.com/runnel-io/runnel/stream"
)

type metrics struct {
	invocations   *prometheus.CounterVec
	duration      *prometheus.HistogramVec
	pendingEvents prometheus.Gauge
	droppedEvents prometheus.Counter
}

func newMetrics() metrics {
	return metrics{
		invocations: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "runnel_function_invocations_total", Help: "Invocations on this node, by outcome.",
		}, []string{"function", "outcome"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "runnel_function_duration_seconds", Help: "Time that invocations ran.", Buckets: prometheus.ExponentialBuckets(0.001, 4, 11),
		}, []string{"function"}),
		pendingEvents: prometheus.NewGauge(prometheus.GaugeOpts{Name: "runnel_function_async_events", Help: "Asynchronous invocations that wait or run."}),
		droppedEvents: prometheus.NewCounter(prometheus.CounterOpts{Name: "runnel_function_async_events_dropped_total", Help: "Asynchronous invocations that never succeeded."}),
	}
}

func (m metrics) forget(function string) {
	m.invocations.DeletePartialMatch(prometheus.Labels{"function": function})
	m.duration.DeleteLabelValues(function)
}

// RegisterMetrics exports the metrics of invocations and of the runner.
func (v *Invoker) RegisterMetrics(r prometheus.Registerer) {
	m := v.metrics
	r.MustRegister(m.invocations, m.duration, m.pendingEvents, m.droppedEvents, metric.Of(v.cfg.Runner.Stats,
		metric.Gauge("runnel_function_busy_processes", "Function processes that handle an invocation.", nil, func(s procpool.Stats) float64 { return float64(s.Busy) }),
		metric.Gauge("runnel_function_idle_processes", "Function processes that wait for an invocation.", nil, func(s procpool.Stats) float64 { return float64(s.Idle) }),
		metric.Gauge("runnel_function_waiting_invocations", "Invocations that wait for a process.", nil, func(s procpool.Stats) float64 { return float64(s.Waiting) }),
		metric.Gauge("runnel_function_reserved_memory_bytes", "Sum of the memory sizes of the function processes.", nil, func(s procpool.Stats) float64 { return float64(s.MemoryBytes) }),
		metric.Gauge("runnel_function_cache_bytes", "Disk space of unpacked code.", nil, func(s procpool.Stats) float64 { return float64(s.CacheBytes) }),
	))
}

func (v *Invoker) label(ref store.Ref) string { return v.cfg.Home.Full(ref.Realm, ref.Name) }

// record counts an invocation. If the function could not run, it adds the reason to its output.
func (v *Invoker) record(ctx context.Context, ref store.Ref, req Request, result Result, err error) {
	if err != nil && ctx.Err() != nil || v.cached(ref).function == nil && !v.invokesInstalled(ref) {
		return // the caller gave up, or the function was deleted and its series must not come back
	}
	name, outcome := v.label(ref), "unavailable"
	switch {
	case err == nil:
		outcome = cmp.Or(string(result.failure), "success")
		v.metrics.duration.WithLabelValues(name).Observe(result.Duration.Seconds())
	case stream.CodeOf(err) == stream.CodeOverloaded:
		outcome = "throttled"
	default:
		v.Log(ref, req.ID, err.Error())
	}
	v.metrics.invocations.WithLabelValues(name, outcome).Inc()
	if v.cfg.Metrics != nil && err != errStopping {
		v.cfg.Metrics.FunctionInvocation(metricsvc.Invocation{
			Realm: ref.Realm, Function: ref.Name, Qualifier: ref.Qualifier, Duration: result.Duration, ArrivedMs: req.ArrivedMs,
			Throttled: outcome == "throttled", Failed: err != nil || result.Failed,
		})
	}
}
