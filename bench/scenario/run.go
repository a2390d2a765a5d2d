package scenario

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
)

// Measuring holds the settings of a Config that change how a run is measured, not what it does.
type Measuring struct{}

// Run is one run of a scenario. Its methods may be called by any number of goroutines.
type Run struct {
	cfg    Config
	load   string
	stream string

	put, read *figures.Meter // nil: nobody does
	checked   *figures.Checked
	phase     atomic.Pointer[string]

	mu           sync.Mutex
	began, ended time.Time // of the part that is measured
}

// ErrBroken tells that a promise was broken: the report says which.
var ErrBroken = errors.New("verification failed: records were lost, duplicated, changed or reordered")

func newRun(name string, s scenario, cfg Config) *Run {
	r := &Run{cfg: cfg, load: name, stream: cfg.Stream}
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
	err := scenarios[r.load].run(r, ctx)
	if r.began.IsZero() {
		return nil, err
	}
	return r.report(ctx.Err() != nil), err
}

// measure does what is measured, and notes how long that takes.
func (r *Run) measure(do func() error) error {
	r.mu.Lock()
	if r.began.IsZero() {
		r.began = time.Now()
	}
	r.mu.Unlock()
	r.say("loading %s", r.stream)
	err := do()
	r.mu.Lock()
	r.ended = time.Now()
	r.mu.Unlock()
	return err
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
	began := r.began
	r.mu.Unlock()
	if began.IsZero() {
		return p
	}
	p.Elapsed = now.Sub(began)
	rates := func(m *figures.Meter) *figures.Rates {
		if m == nil {
			return nil
		}
		v := m.Since(began, now)
		return &v
	}
	p.Put, p.Read = rates(r.put), rates(r.read)
	return p
}

func (r *Run) report(interrupted bool) *figures.Report {
	out := &figures.Report{
		Format: figures.Format, Load: r.load, Setup: r.cfg.Setup, Began: r.began, Seconds: r.ended.Sub(r.began).Seconds(),
		Processes: 1, Interrupted: interrupted, Checked: r.checked,
	}
	if r.put != nil {
		out.Put = r.put.Flow()
	}
	if r.read != nil {
		out.Read = r.read.Flow()
	}
	return out
}

// cleanUp bounds what is done when all is over, or was interrupted.
const cleanUp = 30 * time.Second

// onStream does something on the stream that was named, or on one of its own that is deleted afterwards: but not
// if a promise was broken, for then people want to see it.
func (r *Run) onStream(ctx context.Context, do func(context.Context) error) error {
	if r.cfg.Stream != "" {
		if _, err := r.cfg.Service.Shards(ctx, r.cfg.Stream); err != nil {
			return err
		}
		return do(ctx)
	}
	r.stream = r.cfg.NamePrefix + fmt.Sprintf("bench-%s-%08x", r.load, rand.Uint32())
	r.say("creating %s", r.stream)
	if err := r.cfg.Service.Create(ctx, r.stream, r.cfg.Shards); err != nil {
		return fmt.Errorf("create %s: %w", r.stream, err)
	}
	err := do(ctx)
	if errors.Is(err, ErrBroken) {
		return fmt.Errorf("%w; stream %s was kept for inspection", err, r.stream)
	}
	r.say("deleting %s", r.stream)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUp)
	defer cancel()
	if derr := r.cfg.Service.Delete(ctx, r.stream); derr != nil {
		err = errors.Join(err, fmt.Errorf("delete %s: %w", r.stream, derr))
	}
	return err
}

func (r *Run) say(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.phase.Store(&text)
}
