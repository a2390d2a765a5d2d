package supervise

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// Panic is a recovered panic that has been reported. It wraps a *stream.Error with CodeInternal,
// whose message omits Value, so the APIs do not send Value to clients.
type Panic struct{ Value any }

var errInternal = stream.Errorf(stream.CodeInternal, "internal error; the node's log has the cause")

func (p *Panic) Error() string { return fmt.Sprintf("internal error: %v", p.Value) }
func (p *Panic) Unwrap() error { return errInternal }

// IsPanic reports whether err wraps a *Panic.
func IsPanic(err error) bool {
	_, ok := errors.AsType[*Panic](err)
	return ok
}

// Call calls f and returns its panic as a *Panic. It allocates nothing unless f panics.
func (m *Monitor) Call(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = m.recovered(value)
		}
	}()
	return f()
}

// Do calls f, and reports whether it returned without a panic.
func (m *Monitor) Do(f func()) bool { return m.Call(func() error { f(); return nil }) == nil }

// recovered must be called while the stack still holds the frames that panicked.
func (m *Monitor) recovered(value any) error {
	cfg, p := m.config(), &Panic{value}
	cfg.Logger.Error("a service panicked", "service", m.Name(), "panic", value, "stack", string(debug.Stack()))
	if function := criticalFrame(); function != "" {
		if cfg.OnFatal == nil {
			panic(value)
		}
		cfg.OnFatal(fmt.Errorf("panic in %s: %v", function, value))
	}
	m.record(p)
	return p
}

const module = "github.com/runnel-io/runnel/"

// critical lists the prefixes of the functions that a panic must not unwind, because they may leave
// a lock held or replicated state half changed.
var critical = []string{
	"storage.", "storage/internal/", "raftlog.", "raftlog/",
	"broker/metadata.(*Machine).", "broker/shardlog.(*Machine).", "kv.(*machine).",
	// These unlock without defer.
	"broker/coalesce.", "broker/tailcache.", "broker/datakeys.",
	"broker/internal/coordinator.", "broker/internal/export.", "broker/internal/offload.", "broker/internal/replay.",
	"cluster.(*remoteTenures).", "kv/internal/schedule.(*keyQueue).", "internal/core/tier.(*Client).obtain",
}

// criticalFrame returns a critical function between the panic and the Call that recovered it, or "".
func criticalFrame() string {
	callers := make([]uintptr, 1024)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	for {
		frame, more := frames.Next()
		name, ours := strings.CutPrefix(frame.Function, module)
		if ours && slices.ContainsFunc(critical, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			return name
		}
		if !more || name == "internal/host/supervise.(*Monitor).Call" {
			return ""
		}
	}
}
