package threshold

import (
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
)

// Judge returns a verdict for each threshold. One whose figure has no samples fails.
func Judge(r *figures.Report, thresholds []Threshold) (verdicts []figures.Verdict) {
	for _, t := range thresholds {
		v := figures.Verdict{Threshold: t.text, Limit: t.limit, Unit: t.unit}
		if value, err := t.observe(r); err != nil {
			v.Observed = err.Error()
		} else {
			v.Value, v.Observed, v.Passed = &value, t.format(value), t.allows(value)
		}
		verdicts = append(verdicts, v)
	}
	return verdicts
}

// Failed returns a text for each verdict that did not pass.
func Failed(verdicts []figures.Verdict) (texts []string) {
	for _, v := range verdicts {
		if !v.Passed {
			texts = append(texts, fmt.Sprintf("%s (%s)", v.Threshold, v.Observed))
		}
	}
	return texts
}

func (t Threshold) allows(value float64) bool {
	if value == t.limit {
		return t.orEqual
	}
	return value > t.limit == t.IsRate()
}

var (
	errNoSamples = errors.New("no samples")
	errUncounted = errors.New("not measured for these readers")
	errLegacy    = errors.New("not measured by the release that wrote the report")
)

// observe returns the threshold's figure in the threshold's unit.
func (t Threshold) observe(r *figures.Report) (float64, error) {
	m, f := t.metric, r.Put
	if m.read {
		f = r.Read
	}
	if f == nil || f.Seconds == 0 {
		return 0, errNoSamples
	}
	switch m.kind {
	case latencyKind:
		return m.latency(f)
	case rateKind:
		if t.unit == megabytes {
			return f.Rate(f.Bytes) / 1e6, nil
		}
		return f.Rate(f.Records), nil
	}
	if m.read && f.Legacy {
		return 0, errLegacy
	}
	if m.kind == lagKind {
		if f.Lag == nil || r.Put == nil || r.Put.Records == 0 {
			return 0, errNoSamples
		}
		return float64(m.count(f)), nil
	}
	if f.FailuresUncounted {
		return 0, errUncounted
	}
	total := f.Records + f.Rejected + f.Unknown + f.Missed
	if m.read {
		total = f.Calls + f.Rejected + f.Unknown
	}
	switch {
	case total == 0:
		return 0, errNoSamples
	case t.unit == percent:
		return 100 * float64(m.count(f)) / float64(total), nil
	}
	return float64(m.count(f)), nil
}

func (m metric) latency(f *figures.Flow) (float64, error) {
	samples := f.Latency.Count()
	switch {
	case samples == 0, !m.read && f.Records == 0: // the waits of unsent puts alone prove nothing
		return 0, errNoSamples
	case f.Legacy && !m.read && len(f.Errors) > 0:
		return 0, errLegacy
	}
	// A record that never arrived is slower than all that did. Otherwise a reader that gives up would
	// improve its percentiles.
	quantile := m.quantile * (float64(samples+f.Unread) / float64(samples))
	if quantile > 1 {
		return 0, fmt.Errorf("%s records were never read", figures.Grouped(float64(f.Unread)))
	}
	return float64(f.Latency.At(quantile).Microseconds()) / 1e6, nil
}

func (t Threshold) format(value float64) string {
	switch t.unit {
	case seconds:
		return figures.Took(time.Duration(value*1e6+0.5) * time.Microsecond)
	case percent:
		return fmt.Sprintf("%.3g %%", value)
	case megabytes:
		return fmt.Sprintf("%.3f MB/s", value)
	case records:
		return fmt.Sprintf("%.1f records/s", value)
	}
	return figures.Grouped(value)
}
