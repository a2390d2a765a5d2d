package figures

import (
	"math"
	"time"
)

// Period is the time during which the counts of a span were taken. It is shorter than the span at
// the start and end of a load, and between the rounds of a soak.
type Period struct {
	Seconds float64 `json:"seconds"`
	// The counted time lies between these two, in microseconds since 1970.
	From int64 `json:"from,omitempty"`
	To   int64 `json:"to,omitempty"`
}

const microsPerSecond = 1_000_000

// join extends p to the union with another period. Time that both cover counts once.
func (p *Period) join(o Period) {
	switch {
	case o.Seconds == 0:
	case p.Seconds == 0:
		*p = o
	default:
		p.From, p.To = min(p.From, o.From), max(p.To, o.To)
		p.Seconds = roundToMicros(min(p.Seconds+o.Seconds, float64(p.To-p.From)/microsPerSecond))
	}
}

func roundToMicros(seconds float64) float64 {
	return math.Round(seconds*microsPerSecond) / microsPerSecond
}

// cover records that the flow was counted from one time to another.
func (f *Flow) cover(from, to time.Time) {
	if !to.After(from) {
		return
	}
	f.begin(from.Unix())
	f.span(from)
	f.span(to.Add(-time.Nanosecond))
	for i, s := range f.Spans {
		start := (f.First + int64(i)*f.Span) * microsPerSecond
		p := Period{From: max(start, from.UnixMicro()), To: min(start+f.Span*microsPerSecond, to.UnixMicro())}
		if p.To > p.From {
			p.Seconds = float64(p.To-p.From) / microsPerSecond
			s.join(p)
		}
	}
	f.sumSeconds()
}

func (f *Flow) sumSeconds() {
	f.Seconds = 0
	for _, s := range f.Spans {
		f.Seconds += s.Seconds
	}
	f.Seconds = roundToMicros(f.Seconds)
}

// Rate divides a count of the flow by the time in which it was counted.
func (f *Flow) Rate(count int64) float64 { return perSecond(count, f.Seconds) }

func perSecond(count int64, seconds float64) float64 {
	if seconds <= 0 {
		return 0
	}
	return float64(count) / seconds
}

// timed returns f if it has a counted time, and otherwise a copy with the report's. If the series
// shows records after the report's end, as it does for a drain, the time extends to the middle of
// the last span with records.
func (r *Report) timed(f *Flow) *Flow {
	if f == nil || f.Seconds > 0 {
		return f
	}
	ended := r.ended()
	for i, s := range f.Spans {
		start := time.Unix(f.First+int64(i)*f.Span, 0)
		if s.Records > 0 && !start.Before(ended) {
			ended = start.Add(time.Duration(f.Span) * time.Second / 2)
		}
	}
	f = f.clone()
	f.cover(r.Began, ended)
	return f
}

// spanRate divides a count of span i by its time. A sliver of a span holds too few calls for a
// meaningful rate, so it is taken together with its longer neighbor.
func (f *Flow) spanRate(i int, count func(*Span) int64) float64 {
	s := f.Spans[i]
	n, seconds := count(s), s.Seconds
	if seconds < float64(f.Span)/4 {
		longest := s
		for _, near := range f.Spans[max(0, i-1):min(len(f.Spans), i+2)] {
			if near.Seconds > longest.Seconds {
				longest = near
			}
		}
		if longest != s {
			n, seconds = n+count(longest), seconds+longest.Seconds
		}
	}
	return perSecond(n, seconds)
}
