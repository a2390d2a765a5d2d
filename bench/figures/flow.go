package figures

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// Flow is what was put, or what was read.
type Flow struct {
	// Seconds is the time in which the flow was counted, by which its rates are divided. For puts it
	// lasts until the last response, and for reads until the end of the drain.
	Seconds float64 `json:"seconds"`

	Calls   int64 `json:"calls"` // all puts, or the reads that succeeded
	Records int64 `json:"records"`
	Bytes   int64 `json:"bytes"` // of data and keys

	// Errors counts the records of puts, or the read requests, that failed, by the code of the error.
	// Each of them is either Rejected or has an Unknown outcome.
	Errors   map[string]int64 `json:"errors,omitempty"`
	Rejected int64            `json:"rejected"`
	Unknown  int64            `json:"unknown"`
	Missed   int64            `json:"missed,omitempty"`  // records that were due when the load ended, and never put
	Partial  int64            `json:"partial,omitempty"` // calls that stored only some of their records
	Retried  int64            `json:"retried,omitempty"` // how often a producer sent a record again

	// FailuresUncounted marks readers that do not report failed requests, so that Rejected and Unknown
	// say nothing about them.
	FailuresUncounted bool `json:"failuresUncounted,omitempty"`

	// Lag is the highest number of stored records that readers had yet to read, counted once for each
	// reader. It is nil if the load does not measure it. Unread is that number at the end of the drain.
	Lag    *int64 `json:"lag,omitempty"`
	Unread int64  `json:"unread,omitempty"`

	// Latency is that of the calls that stored at least one record, and of those never sent, which
	// count with the time that they waited. For records that were read, it runs from their put's
	// scheduled time. The other two are of calls that failed entirely, and are nil without any.
	Latency         Histogram  `json:"latency"`
	RejectedLatency *Histogram `json:"rejectedLatency,omitempty"`
	UnknownLatency  *Histogram `json:"unknownLatency,omitempty"`
	// BusySeconds is the sum of the puts' times from sending to the response.
	BusySeconds float64 `json:"busySeconds,omitempty"`

	// Legacy marks figures of an older release, which counted failed calls in Latency and did not
	// count throttled reads or lag.
	Legacy bool `json:"legacy,omitempty"`

	// Time falls into spans of so many seconds, a power of two, which begin at multiples of it since 1970. When
	// there are too many, two become one.
	Span  int64   `json:"span"`
	First int64   `json:"first"` // seconds since 1970
	Spans []*Span `json:"spans"` // one after the other

	// Shards fall into groups of so many, a power of two, in the same way.
	Group int64 `json:"group"`
}

// Span is the part of a flow in some seconds.
type Span struct {
	Period
	Records int64     `json:"records"`
	Bytes   int64     `json:"bytes"`
	Failed  int64     `json:"failed,omitempty"` // rejected, or with an unknown outcome
	Unknown int64     `json:"unknown,omitempty"`
	Missed  int64     `json:"missed,omitempty"`
	Lag     *int64    `json:"lag,omitempty"`
	Latency Histogram `json:"latency"`
	Shards  []int64   `json:"shards,omitempty"` // records of each group of shards

	RejectedLatency *Histogram `json:"rejectedLatency,omitempty"`
}

const (
	maxSpans  = 256
	maxGroups = 64
	maxCodes  = 32 // kinds of errors that are told apart
)

func newFlow() *Flow {
	return &Flow{Errors: map[string]int64{}, Latency: newHistogram(exact), Span: 1, Group: 1}
}

func newSpan() *Span { return &Span{Latency: newHistogram(rough)} }

// span is the part of the flow that a time falls into. What is before the first counts there: clocks may be set back.
func (f *Flow) span(at time.Time) *Span {
	for {
		second := at.Unix() &^ (f.Span - 1)
		if len(f.Spans) == 0 {
			f.First = second
		}
		i := max(0, (second-f.First)/f.Span)
		if i >= maxSpans {
			f.widen()
			continue
		}
		for int64(len(f.Spans)) <= i {
			f.Spans = append(f.Spans, newSpan())
		}
		return f.Spans[i]
	}
}

// widen makes one span of each two.
func (f *Flow) widen() {
	before, first := f.Spans, f.First
	f.Span *= 2
	f.First, f.Spans = first&^(f.Span-1), nil
	for i, s := range before {
		at := (first + int64(i)*f.Span/2 - f.First) / f.Span
		if int64(len(f.Spans)) <= at {
			f.Spans = append(f.Spans, s)
			continue
		}
		f.Spans[at].add(s)
	}
}

func (s *Span) add(o *Span) {
	s.Records += o.Records
	s.Bytes += o.Bytes
	s.Failed += o.Failed
	s.Unknown += o.Unknown
	s.Missed += o.Missed
	s.Lag = higher(s.Lag, o.Lag)
	s.join(o.Period)
	s.RejectedLatency = merged(s.RejectedLatency, o.RejectedLatency)
	s.Latency.merge(o.Latency)
	for i, n := range o.Shards {
		s.shard(i, n)
	}
}

// higher returns the higher of two optional numbers. They are never modified, so they can be shared.
func higher(a, b *int64) *int64 {
	if a == nil || b != nil && *b > *a {
		return b
	}
	return a
}

func (s *Span) shard(group int, records int64) {
	if missing := group + 1 - len(s.Shards); missing > 0 {
		s.Shards = append(s.Shards, make([]int64, missing)...)
	}
	s.Shards[group] += records
}

// heat counts records of a shard.
func (f *Flow) heat(s *Span, shard uint32, records int64) {
	for int64(shard)/f.Group >= maxGroups {
		f.regroup()
	}
	s.shard(int(int64(shard)/f.Group), records)
}

// regroup makes one group of each two.
func (f *Flow) regroup() {
	f.Group *= 2
	for _, s := range f.Spans {
		before := s.Shards
		s.Shards = nil
		for i, n := range before {
			s.shard(i/2, n)
		}
	}
}

func (f *Flow) fail(code string, records int64) {
	if _, known := f.Errors[code]; !known && len(f.Errors) >= maxCodes {
		code = "others"
	}
	f.Errors[code] += records
}

// classify counts failures as rejected or as unknown.
func (f *Flow) classify(code string, n int64) {
	if outcomeUnknown(code) {
		f.Unknown += n
	} else {
		f.Rejected += n
	}
}

// outcomeUnknown reports whether a call that failed with the code may still have taken effect.
func outcomeUnknown(code string) bool {
	return code == stream.CodeUnknownOutcome.String() || code == stream.CodeInternal.String() || code == stream.CodeForgotten.String()
}

// merge adds another flow of the same time.
func (f *Flow) merge(o *Flow) {
	o = o.clone() // which is brought to the same spans and groups
	for f.Group < o.Group {
		f.regroup()
	}
	for o.Group < f.Group {
		o.regroup()
	}
	for f.Span < o.Span {
		f.widen()
	}
	f.Calls += o.Calls
	f.Records += o.Records
	f.Bytes += o.Bytes
	f.Missed += o.Missed
	f.Rejected += o.Rejected
	f.Unknown += o.Unknown
	f.Partial += o.Partial
	f.Retried += o.Retried
	f.Unread += o.Unread
	f.BusySeconds += o.BusySeconds
	f.Lag = higher(f.Lag, o.Lag)
	f.Legacy = f.Legacy || o.Legacy
	f.FailuresUncounted = f.FailuresUncounted || o.FailuresUncounted
	f.RejectedLatency, f.UnknownLatency = merged(f.RejectedLatency, o.RejectedLatency), merged(f.UnknownLatency, o.UnknownLatency)
	f.Latency.merge(o.Latency)
	for code, n := range o.Errors {
		f.fail(code, n)
	}
	if len(o.Spans) > 0 {
		f.begin(o.First)
	}
	for i, s := range o.Spans {
		f.span(time.Unix(o.First+int64(i)*o.Span, 0)).add(s)
	}
	f.sumSeconds()
}

// begin makes the flow begin no later than the time.
func (f *Flow) begin(second int64) {
	for len(f.Spans) > 0 {
		missing := (f.First - second&^(f.Span-1)) / f.Span
		if missing <= 0 {
			return
		}
		if missing+int64(len(f.Spans)) > maxSpans {
			f.widen()
			continue
		}
		earlier := make([]*Span, missing)
		for i := range earlier {
			earlier[i] = newSpan()
		}
		f.First -= missing * f.Span
		f.Spans = append(earlier, f.Spans...)
	}
}

func (f *Flow) clone() *Flow {
	c := *f
	c.Errors = maps.Clone(f.Errors)
	if c.Errors == nil {
		c.Errors = map[string]int64{}
	}
	c.Latency = newHistogram(exact)
	c.Latency.merge(f.Latency)
	c.RejectedLatency, c.UnknownLatency = merged(nil, f.RejectedLatency), merged(nil, f.UnknownLatency)
	c.Spans = make([]*Span, len(f.Spans))
	for i, s := range f.Spans {
		d := *s
		d.Latency, d.Shards = newHistogram(rough), slices.Clone(s.Shards)
		d.Latency.merge(s.Latency)
		d.RejectedLatency = merged(nil, s.RejectedLatency)
		c.Spans[i] = &d
	}
	return &c
}

// check looks at a flow that was read from a file.
func (f *Flow) check() error {
	if f == nil {
		return nil
	}
	power := func(n int64) bool { return n > 0 && n&(n-1) == 0 && n < 1<<32 }
	sound := f.Latency.h != nil && power(f.Span) && power(f.Group) && len(f.Spans) <= maxSpans && f.First&(f.Span-1) == 0
	sound = sound && f.Seconds >= 0 && f.Seconds <= maxSeconds
	for _, s := range f.Spans {
		sound = sound && s != nil && s.Latency.h != nil && len(s.Shards) <= maxGroups
	}
	if !sound {
		return errors.New("the report is corrupt: its counts are inconsistent")
	}
	return nil
}
