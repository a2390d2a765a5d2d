package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
)

// Measuring holds the settings of a Config that change how a run is measured, not what it does.
type Measuring struct {
	// DrainTimeout limits the wait for readers after the last put, beyond any delay that the load has
	// by design. With 0, the wait lasts while they make progress. A queue is always drained.
	DrainTimeout time.Duration
	// OnPut, if not nil, is called for each measured put that has ended, by many goroutines at once.
	OnPut func(*load.Call)
	// OnDrain, if not nil, is called with how long the readers continued after the last put, and how long the
	// load holds records back by design, as in a buffer or between polls.
	OnDrain func(took, delay time.Duration)
}

// Traits says what a scenario does and measures.
type Traits struct {
	Puts, Reads bool
	ReadLatency bool
	Lag         bool
	// ReadFailures is false for subscribers, consumer groups and delivery streams, which recover from
	// failed reads without reporting them.
	ReadFailures bool
	Pollers      int // readers that share each shard's read quota
}

// TraitsOf returns the traits of a scenario with a configuration. An unknown scenario has none.
func TraitsOf(name string, cfg Config) Traits {
	s := scenarios[name]
	t := Traits{Puts: s.puts, Reads: s.reads, ReadLatency: s.reads, Lag: s.puts && s.reads}
	switch name {
	case "verify", "soak": // their records have no stamps, and they read back instead of draining
		t.ReadLatency, t.Lag, t.ReadFailures, t.Pollers = false, false, true, 1
	case "usual":
		t.ReadFailures, t.Pollers = true, 1
	case "queue":
		t.ReadFailures = true
	case "consume", "mixed", "fanout":
		if !cfg.Push {
			t.ReadFailures, t.Pollers = true, cfg.Readers
		} else if !s.puts {
			t.ReadLatency = false // nothing is requested
		}
	}
	return t
}

// Run is one run of a scenario. Its methods may be called by any number of goroutines.
type Run struct {
	cfg    Config
	load   string
	stream string
	drains bool // reads continue after the puts

	put, read *figures.Meter // nil: nobody does
	checked   *figures.Checked
	counts    []figures.Total // that only this load has
	phase     atomic.Pointer[string]

	counting    atomic.Bool // false while readers start and stop, when their calls are not counted
	failedReads atomic.Int64
	retried     int64 // by a producer

	mu           sync.Mutex
	began, ended time.Time // of the part that is measured
	// The load has run for loaded, and goes on since roundBegan unless that is zero.
	loaded     time.Duration
	roundBegan time.Time
}

// ErrBroken tells that a promise was broken: the report says which.
var ErrBroken = errors.New("verification failed: records were lost, duplicated, changed or reordered")

func newRun(name string, s scenario, cfg Config) *Run {
	r := &Run{cfg: cfg, load: name, stream: cfg.Stream, drains: TraitsOf(name, cfg).Lag}
	if s.puts {
		r.put = figures.NewMeter()
	}
	if s.reads {
		r.read = figures.NewMeter()
	}
	r.say("starting")
	return r
}

// Do runs the scenario until its time is over or ctx ends. There is a report, of what was measured, unless the
// load did not begin.
func (r *Run) Do(ctx context.Context) (*figures.Report, error) {
	err := scenarios[r.load].run(r, load.ObserveFailedReads(ctx, r.readFailed))
	if r.began.IsZero() {
		return nil, cmp.Or(err, context.Cause(ctx))
	}
	return r.report(ctx.Err() != nil), err
}

// measure runs the load and notes its time, which is that of the put meter. Reads are counted from
// now on, but they can outlast the puts, so the caller gives the read meter its time.
func (r *Run) measure(do func() error) error {
	began := time.Now()
	r.mu.Lock()
	if r.began.IsZero() {
		r.began = began
	}
	r.roundBegan = began
	r.mu.Unlock()
	r.say("loading %s", r.stream)
	r.counting.Store(true)
	err := do()
	ended := r.noteEnd()
	r.mu.Lock()
	r.loaded, r.roundBegan = r.loaded+ended.Sub(began), time.Time{}
	r.mu.Unlock()
	if r.put != nil {
		r.put.Cover(began, ended)
	}
	return err
}

// noteEnd makes the report's time last until now, which it returns.
func (r *Run) noteEnd() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = time.Now()
	return r.ended
}

// Progress is how far a run is.
type Progress struct {
	Phase     string
	Elapsed   time.Duration  // since the load began
	Put, Read *figures.Rates // since the last call; nil: nobody does
}

// Progress tells how far the run is. One goroutine calls it.
func (r *Run) Progress() Progress {
	p := Progress{Phase: *r.phase.Load()}
	now := time.Now()
	r.mu.Lock()
	began, loaded := r.began, r.loaded
	if !r.roundBegan.IsZero() {
		loaded += time.Since(r.roundBegan)
	}
	r.mu.Unlock()
	if began.IsZero() {
		return p
	}
	p.Elapsed = now.Sub(began)
	rates := func(m *figures.Meter, counted time.Duration) *figures.Rates {
		if m == nil {
			return nil
		}
		return new(m.Since(began, began.Add(counted)))
	}
	// The time of the puts stands still during a drain and between rounds. That of the reads does too, unless they drain.
	if p.Put = rates(r.put, loaded); r.drains {
		loaded = p.Elapsed
	}
	p.Read = rates(r.read, loaded)
	return p
}

func (r *Run) report(interrupted bool) *figures.Report {
	out := &figures.Report{
		Format: figures.Format, Load: r.load, Setup: r.cfg.Setup, Began: r.began, Seconds: r.ended.Sub(r.began).Seconds(),
		Processes: 1, Interrupted: interrupted, Checked: r.checked, Totals: r.counts,
	}
	if r.put != nil {
		out.Put = r.put.Flow()
		out.Put.Retried = r.retried
	}
	if r.read != nil {
		out.Read = r.read.Flow()
		out.Read.FailuresUncounted = !TraitsOf(r.load, r.cfg).ReadFailures
	}
	return out
}

func (r *Run) say(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.phase.Store(&text)
}
