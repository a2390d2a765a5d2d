package supervise

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/stream"
)

// AlarmPeriod is how long a service's alarm stays raised after its last failure.
const AlarmPeriod = 15 * time.Minute

// Config configures a Supervisor.
type Config struct {
	Logger *slog.Logger
	// OnFatal must stop the node. It receives a panic that has unwound storage, the Raft log or a
	// state machine. If it is nil, that panic continues.
	OnFatal  func(error)
	Disabled []string // the services that this node does not run
}

// Supervisor holds the monitors of one node's services. It is safe for concurrent use. The zero
// value supervises nothing until Configure is called.
type Supervisor struct {
	cfg      atomic.Pointer[Config]
	monitors sync.Map // *Monitor by name
	panics   atomic.Int64
}

// Configure starts the supervision.
func (s *Supervisor) Configure(cfg Config) { s.cfg.Store(&cfg) }

// Service returns the monitor of a service.
func (s *Supervisor) Service(name string) *Monitor {
	m, ok := s.monitors.Load(name)
	if !ok {
		m, _ = s.monitors.LoadOrStore(name, &Monitor{supervisor: s, name: name})
	}
	return m.(*Monitor)
}

// TakePanics returns the number of panics since the last call, so that tests do not overlook one.
func (s *Supervisor) TakePanics() int { return int(s.panics.Swap(0)) }

// Conditions is a health.Source for the services that have failed recently.
func (s *Supervisor) Conditions() (all []health.Condition) {
	for _, m := range s.monitors.Range {
		if c, ok := m.(*Monitor).condition(); ok {
			all = append(all, c)
		}
	}
	return all
}

// Monitor records the failures of one service. It is safe for concurrent use. A nil Monitor only logs.
type Monitor struct {
	supervisor *Supervisor
	name       string
	unwinding  atomic.Int32 // scopes that have failed but not ended
	attempts   sync.Map     // the *scope of each running Loop

	appointments sync.Map // Appointment by leader

	mu       sync.Mutex
	failures int // since the alarm was raised
	last     error
	lastAt   time.Time
}

// Name returns the name of the service.
func (m *Monitor) Name() string {
	if m == nil {
		return ""
	}
	return m.name
}

func (m *Monitor) configured() bool { return m != nil && m.supervisor.cfg.Load() != nil }

func (m *Monitor) config() *Config {
	if !m.configured() {
		return &Config{Logger: slog.Default()}
	}
	return m.supervisor.cfg.Load()
}

// Context returns a context that belongs to the service, but to none of its scopes.
func (m *Monitor) Context(ctx context.Context) context.Context {
	if !m.configured() {
		return ctx
	}
	return context.WithValue(ctx, scopeKey{}, &scope{monitor: m})
}

// Enabled reports whether this node runs the service.
func (m *Monitor) Enabled() bool {
	return !m.configured() || !slices.Contains(m.config().Disabled, m.name)
}

// DisabledError returns the error for a call of the service on a node that does not run it.
func (m *Monitor) DisabledError() error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"The %s service is disabled on this node. Add it to --services and restart the node, or call a node that runs it.", m.name)
}

// Report logs an unexpected error and raises the alarm. It ignores a *Panic, which has done both,
// even if it has since become a gRPC status or has come from another node.
func (m *Monitor) Report(err error) {
	if !IsPanic(err) && !strings.Contains(err.Error(), errInternal.Error()) {
		m.config().Logger.Error("a service failed", "service", m.Name(), "error", err)
		m.record(err)
	}
}

func (m *Monitor) record(err error) {
	if m == nil {
		return
	}
	if IsPanic(err) {
		m.supervisor.panics.Add(1)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.lastAt) >= AlarmPeriod {
		m.failures = 0
	}
	m.failures, m.last, m.lastAt = m.failures+1, err, time.Now()
}

func (m *Monitor) condition() (health.Condition, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	stuck := m.unwinding.Load() > 0 && time.Since(m.lastAt) >= maxBackoff
	if m.last == nil || !stuck && time.Since(m.lastAt) >= AlarmPeriod {
		return health.Condition{}, false
	}
	when := "at " + m.lastAt.UTC().Format(time.RFC3339)
	if m.failures > 1 {
		when = fmt.Sprintf("%d times, last %s", m.failures, when)
	}
	c := health.Condition{
		Kind: health.ServiceFailed, Subject: m.name,
		Message: strings.ToValidUTF8(fmt.Sprintf("service %s failed %s: %.200s", m.name, when, m.last), "?"),
		Remedy:  fmt.Sprintf("see the node's log for the cause; the alarm clears after %.0f minutes without a failure", AlarmPeriod.Minutes()),
	}
	if stuck {
		c.Remedy = "restart the node, because the failed work has not stopped; the node's log has the cause"
	} else if slices.Contains(Optional, m.name) {
		c.Remedy += "; to turn the service off, restart the node with --services " + without(append([]string{m.name}, m.config().Disabled...))
		if m.name == Functions {
			c.Remedy += " --function-uploads=off"
		}
	}
	return c, true
}

func (m *Monitor) track(attempt *scope) (forget func()) {
	if m == nil {
		return func() {}
	}
	m.attempts.Store(attempt, nil)
	return func() { m.attempts.Delete(attempt) }
}

// Interrupt fails the current attempt of each of the service's loops as a panic would, and returns
// their number. Tests use it to show that the work resumes.
func (m *Monitor) Interrupt(cause error) (loops int) {
	for s := range m.attempts.Range {
		s.(*scope).fail(cause)
		loops++
	}
	return loops
}
