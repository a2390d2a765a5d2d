package runs

import (
	"context"
	"errors"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct {
	attempts *prometheus.CounterVec
	// lastFailure is a time, because an alert on a counter would miss a failure that a node records as it restarts.
	lastFailure *prometheus.GaugeVec
}

func newMetrics() metrics {
	return metrics{
		attempts: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "runnel_job_attempts_total", Help: "Attempts of job runs and pipeline activities whose end this node has recorded.",
		}, []string{"kind", "result"}),
		lastFailure: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "runnel_job_last_failure_timestamp_seconds", Help: "When this node last recorded that a run failed or timed out with no retry left, or 0.",
		}, []string{"kind"}),
	}
}

func (m metrics) attemptsOf(kind string, state State) prometheus.Counter {
	return m.attempts.WithLabelValues(kind, strings.ToLower(string(state)))
}

// declare starts the series of a kind at zero.
func (m metrics) declare(kind string) {
	m.lastFailure.WithLabelValues(kind)
	for _, state := range []State{Succeeded, Failed, TimedOut, Stopped} {
		m.attemptsOf(kind, state)
	}
}

// RegisterMetrics exports the scheduler's metrics.
func (s *Scheduler) RegisterMetrics(r prometheus.Registerer) error {
	gauge := func(name, help string, counts func(*ticket) bool) error {
		return r.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() (n float64) {
			for _, t := range s.tickets.Cached().All {
				if counts(t) {
					n++
				}
			}
			return n
		}))
	}
	longestWait := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "runnel_job_longest_wait_seconds", Help: "How long the oldest run that lacks only a node has waited, in the whole cluster.",
	}, func() (seconds float64) {
		due, _ := s.due()
		for _, t := range due {
			seconds = max(seconds, s.waited(t).Seconds())
		}
		return seconds
	})
	return errors.Join(r.Register(longestWait), r.Register(s.metrics.attempts), r.Register(s.metrics.lastFailure),
		gauge("runnel_job_runs_running", "Job runs and pipeline activities that this node executes.",
			func(t *ticket) bool { return t.Node == s.env.NodeID }),
		gauge("runnel_job_runs_waiting", "Job runs and pipeline activities that wait to start. Every node reports the whole cluster's.",
			func(t *ticket) bool { return t.Claim == "" }))
}

// CountFailure raises the alert for failed runs. Drivers call it for failures that have no run.
func (s *Scheduler) CountFailure(kind string) {
	s.metrics.lastFailure.WithLabelValues(kind).Set(float64(s.env.Now().Unix()))
}

// report logs no error message, because that may quote the user's data.
func (s *Scheduler) report(ctx context.Context, r *Run, ended Attempt) {
	s.metrics.attemptsOf(r.Kind, ended.State).Inc()
	if r.Last().State.Failure() {
		s.CountFailure(r.Kind)
		s.env.Logger.Info("a run has failed", "kind", r.Kind, "name", r.Name, "run", r.ID, "account", r.Realm.Account, "region", r.Realm.Region)
	}
	if notify := s.executors[r.Kind].Ended; notify != nil {
		notify(ctx, r, ended)
	}
}
