// Package ratesearch finds the highest rate at which a load meets its thresholds, names what limits
// that rate, and computes how many shards it needs under the quotas.
package ratesearch

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/cmd/runnel/internal/threshold"
)

// Config describes a search.
type Config struct {
	// Load is the configuration of each step. Its rate is that of the first.
	Load       scenario.Config
	Traits     scenario.Traits
	Max        float64 // the highest rate to try
	Thresholds []threshold.Threshold

	// Run runs one step, and returns what scenario.Run.Do returns.
	Run func(context.Context, scenario.Config) (*figures.Report, error)
	// Finished is called after each step.
	Finished func(figures.Step)
	// CPUTime returns the processor time that this process has used.
	CPUTime func() time.Duration
}

const (
	// precision ends the search: the lowest rate that failed is at most this much above the result.
	precision = 0.05
	// keptUp is the part of its scheduled rate that a step must send.
	keptUp = 0.95
	// overloaded is the part below which a failure needs no confirmation.
	overloaded = 0.8
	// drainMargin is the time that the last records may take to arrive even if the readers keep up.
	drainMargin = 200 * time.Millisecond
)

// step is a finished run.
type step struct {
	figures.Step
	report *figures.Report
	keyed  bool // its records had keys, and so went to the shards of a stream
	// quotaUsed is the part of its write or read quota that the busiest shard needs.
	quotaUsed float64
	// doubted marks a failure that a second run at the same rate has to confirm. It sets no bound.
	doubted bool
}

type search struct {
	Config
	limits []threshold.Threshold // that each step must meet
	steps  []*step
	best   *step // the highest that passed
	failed *step // the lowest that failed
	probe  *step // the rate of failed with more callers; nil if that was not tried
}

// Run searches: it doubles the rate until a step fails, or lowers it until one passes, and then
// bisects. It returns the report of the best step, or of the last if none passed, with its verdicts
// and the search. The report is nil only if no load began. The end of ctx ends the search early,
// which is not an error.
func Run(ctx context.Context, cfg Config) (*figures.Report, error) {
	s := &search{Config: cfg, limits: stepLimits(cfg.Thresholds, cfg.Traits)}
	for rate := min(cfg.Load.Pace.Rate, cfg.Max); rate > 0; rate = s.nextRate() {
		st, err := s.run(ctx, rate, cfg.Load.Callers)
		if err != nil || ctx.Err() != nil {
			return s.endEarly(ctx, st, err)
		}
		s.add(st)
		cfg.Finished(st.Step)
	}
	if s.callersSuspect() {
		// Busy callers look the same whether they are too few or the server is slow; only more of them
		// can tell. If that load cannot begin, as when its batches do not fit into memory, the question stays open.
		var err error
		s.probe, err = s.run(ctx, s.failed.Rate, probeFactor*cfg.Load.Callers)
		if s.probe != nil && err != nil || errors.Is(err, scenario.ErrCleanup) || ctx.Err() != nil {
			return s.endEarly(ctx, s.probe, err)
		}
	}
	limit, reason := s.limit()
	return s.result(s.shown(), limit, reason), nil
}

// add adds a step and updates the bounds of the search.
func (s *search) add(st *step) {
	// One stall can fail a step at any rate, and would end the search far too low.
	if repeated := len(s.steps) > 0 && s.steps[len(s.steps)-1].doubted; !st.Passed && !repeated {
		st.doubted = !st.throttled() && sentRate(st.report.Put) >= overloaded*st.Rate
	}
	s.steps = append(s.steps, st)
	// A shard allows a burst of one second, so a short step can pass at a rate that its stream cannot
	// sustain. Once a step has shown that quotas are enforced, such steps fail, earlier ones too.
	enforced := slices.ContainsFunc(s.steps, (*step).showsQuotas)
	s.best, s.failed = nil, nil
	for _, st := range s.steps {
		if st.Passed && enforced && st.quotaUsed > 1 {
			st.Passed, st.Verdicts = false, append(st.Verdicts, shareVerdict(quotaVerdict, 100, 100*st.quotaUsed))
		}
		if !st.Passed && !st.doubted && (s.failed == nil || st.Rate < s.failed.Rate) {
			s.failed = st
		}
	}
	for _, st := range s.steps {
		if st.Passed && (s.failed == nil || st.Rate < s.failed.Rate) && (s.best == nil || st.Rate > s.best.Rate) {
			s.best = st
		}
	}
}

const quotaVerdict = "quota<=100%"

// shareVerdict returns a verdict in percent, which has failed unless the caller says otherwise.
func shareVerdict(name string, limit, percent float64) figures.Verdict {
	return figures.Verdict{Threshold: name, Limit: limit, Unit: "percent", Value: &percent, Observed: fmt.Sprintf("%.1f %%", percent)}
}

// stepLimits returns the thresholds of each step. A minimum rate applies only to the result, or the
// first steps would fail for being slow. Defaults keep a step from passing on the latency of the few
// records that got through.
func stepLimits(thresholds []threshold.Threshold, traits scenario.Traits) []threshold.Threshold {
	limits := slices.DeleteFunc(slices.Clone(thresholds), threshold.Threshold.IsRate)
	byDefault := func(text string, unless ...string) {
		if slices.ContainsFunc(limits, func(t threshold.Threshold) bool { return slices.Contains(unless, t.Metric()) }) {
			return
		}
		if parsed, err := threshold.Parse(text, traits); err == nil { // otherwise the load does not measure it
			limits = append(limits, parsed...)
		}
	}
	byDefault("put.rejected<=0.1%", "put.rejected", "put.failed")
	byDefault("put.unknown<=0.1%", "put.unknown", "put.failed")
	byDefault("read.unread<=0", "read.unread")
	return limits
}

// run runs and judges one step. The step is nil if its load did not begin.
func (s *search) run(ctx context.Context, rate float64, callers int) (*step, error) {
	cfg, shards, cpu := s.Load, newShardUse(), &cpuWatch{used: s.CPUTime}
	cfg.Pace, cfg.Callers = load.Pace{Rate: rate}, callers
	cfg.OnPut = func(c *load.Call) {
		shards.add(c)
		cpu.sample(c.Ended)
	}
	var drain []figures.Verdict
	// A limit on read.unread says how much backlog the user accepts.
	if !slices.ContainsFunc(s.Thresholds, func(t threshold.Threshold) bool { return t.Metric() == "read.unread" }) {
		cfg.OnDrain = func(took, delay time.Duration) { drain = append(drain, drainedInTime(took, delay, cfg.Duration)) }
	}
	if cfg.DrainTimeout == 0 {
		cfg.DrainTimeout = cfg.Duration
	}
	r, err := s.Run(ctx, cfg)
	if r == nil {
		return nil, err
	}
	st := &step{
		Step:   figures.Step{Rate: rate, Began: r.Began, Put: r.Put.Summary(), CPU: cpu.share()},
		report: r, keyed: shards.keyed, quotaUsed: shards.quotaUsed(r.Put.Rate(r.Put.Records), s.Traits.Pollers),
	}
	if r.Read != nil {
		st.Read = new(r.Read.Summary())
	}
	st.Verdicts = append(slices.Concat(threshold.Judge(r, s.limits), drain), sentInTime(r.Put, rate))
	st.Passed = len(threshold.Failed(st.Verdicts)) == 0
	return st, err
}

func sentRate(put *figures.Flow) float64 { return put.Rate(put.Records + put.Rejected + put.Unknown) }

// sentInTime judges whether the load was really offered at its rate.
func sentInTime(put *figures.Flow, rate float64) figures.Verdict {
	share := 100 * sentRate(put) / rate
	v := shareVerdict(fmt.Sprintf("sent>=%g%%", 100*keptUp), 100*keptUp, share)
	v.Passed = share >= v.Limit
	return v
}

const drainVerdict = "drain<="

// drainedInTime judges whether the readers kept up. Those that fall behind by a part of the rate need
// that part of the step to catch up, beyond the delay that the load has by design.
func drainedInTime(took, delay, step time.Duration) figures.Verdict {
	limit := (delay + drainMargin + time.Duration((1-keptUp)*float64(step))).Round(time.Millisecond)
	return figures.Verdict{
		Threshold: drainVerdict + limit.String(), Limit: limit.Seconds(), Unit: "seconds",
		Value: new(took.Seconds()), Observed: figures.Took(took), Passed: took <= limit,
	}
}

// nextRate returns the rate of the next step, a whole number, or 0 if the search is over.
func (s *search) nextRate() float64 {
	switch last := s.steps[len(s.steps)-1]; {
	case last.doubted:
		return last.Rate
	case s.failed == nil && s.best.Rate >= s.Max:
		return 0
	case s.failed == nil:
		return min(math.Ceil(2*s.best.Rate), s.Max)
	case s.best == nil && s.failed.Rate <= 1:
		return 0
	case s.best == nil:
		return max(1, math.Floor(s.failed.Rate/4))
	}
	low, high := s.best.Rate, s.failed.Rate
	middle := math.Floor((low + high) / 2)
	if high <= low*(1+precision) || middle <= low {
		return 0
	}
	return middle
}

// shown returns the step whose report is the result.
func (s *search) shown() *step {
	if s.best != nil {
		return s.best
	}
	return s.failed
}

// endEarly returns the result after an interruption or an error in the step last, which may be nil.
func (s *search) endEarly(ctx context.Context, last *step, err error) (*figures.Report, error) {
	shown, reason := s.shown(), "The search was interrupted, so a higher rate may pass."
	if last == nil && shown != nil && ctx.Err() != nil && !errors.Is(err, scenario.ErrCleanup) {
		err = nil // it was interrupted between two loads
	}
	if err != nil {
		reason = "A step ended with an error, so a higher rate may pass."
	}
	// A violation must not disappear behind an earlier step.
	if shown == nil || last != nil && last.report.Checked != nil && len(last.report.Checked.Broken) > 0 {
		shown = last
	}
	if shown == nil {
		return nil, err
	}
	r := s.result(shown, "unknown", reason)
	r.Interrupted = ctx.Err() != nil
	return r, err
}

func (s *search) result(shown *step, limit, reason string) *figures.Report {
	r := shown.report
	r.Search = &figures.Search{Limit: limit, Reason: reason}
	for _, st := range s.steps {
		r.Search.Steps = append(r.Search.Steps, st.Step)
	}
	rates := slices.DeleteFunc(slices.Clone(s.Thresholds), func(t threshold.Threshold) bool { return !t.IsRate() })
	r.Verdicts = slices.Concat(shown.Verdicts, threshold.Judge(r, rates))
	if shown != s.best {
		return r
	}
	r.Search.Rate = shown.Rate
	if !shown.keyed {
		return r
	}
	r.Search.Shards = drawSample(s.Load, shown.Rate, s.Traits.Pollers).sizing(shown.Rate, s.Traits.Pollers, s.Load.Idle)
	if shown.quotaUsed > 1 {
		r.Search.Warning = fmt.Sprintf("Warning: at this rate, the busiest shard needs %.1f %% of its quota. A node with quotas allows that only in a burst. "+
			"Unless it runs with --quotas off, add shards or search again with a longer --duration.", 100*shown.quotaUsed)
	}
	return r
}
