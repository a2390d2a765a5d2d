package figures

import (
	"sync"
	"time"
)

// Meter makes a flow while it flows. Its methods may be called by any number of goroutines.
type Meter struct {
	mu   sync.Mutex
	flow *Flow
	last Count // of the last call of Since

	earliest, latest time.Time // of the samples since the last call of Cover
}

// Count is how much has flowed.
type Count struct {
	At      time.Time
	Records int64
	Bytes   int64
	Failed  int64
	latency Histogram // since the last call of Since
}

// Shard is records that a shard has taken or given.
type Shard struct {
	Index   uint32
	Records int64
}

// Sample is some records that have flowed at one time.
type Sample struct {
	At      time.Time
	Calls   int64
	Bytes   int64
	Shards  []Shard
	Failed  map[string]int64 // records, by the code of the error; nil if all went well
	Latency time.Duration
	Times   int64         // how often the latency counts
	Busy    time.Duration // from sending a put to its response
}

// NewMeter makes a meter.
func NewMeter() *Meter { return &Meter{flow: newFlow(), last: Count{latency: newHistogram(exact)}} }

// Add adds a sample. If it has failures and no records, its latency is kept apart as that of a failed call.
func (m *Meter) Add(s Sample) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.add(s)
}

func (m *Meter) add(s Sample) *Span {
	if m.earliest.IsZero() || s.At.Before(m.earliest) {
		m.earliest = s.At
	}
	if s.At.After(m.latest) {
		m.latest = s.At
	}
	f := m.flow
	span := f.span(s.At)
	f.Calls += s.Calls
	f.Bytes += s.Bytes
	f.BusySeconds += s.Busy.Seconds()
	span.Bytes += s.Bytes
	for _, shard := range s.Shards {
		f.Records += shard.Records
		span.Records += shard.Records
		f.heat(span, shard.Index, shard.Records)
	}
	unknown := false
	for code, n := range s.Failed {
		f.fail(code, n)
		f.classify(code, n)
		span.Failed += n
		if outcomeUnknown(code) {
			span.Unknown += n
			unknown = true
		}
	}
	if len(s.Failed) > 0 && len(s.Shards) > 0 {
		f.Partial++
	}
	switch {
	case s.Times == 0:
	case len(s.Failed) == 0 || len(s.Shards) > 0:
		f.Latency.add(s.Latency, s.Times)
		span.Latency.add(s.Latency, s.Times)
		m.last.latency.add(s.Latency, s.Times)
	case unknown:
		f.UnknownLatency = orNew(f.UnknownLatency, exact)
		f.UnknownLatency.add(s.Latency, s.Times)
	default:
		f.RejectedLatency, span.RejectedLatency = orNew(f.RejectedLatency, exact), orNew(span.RejectedLatency, rough)
		f.RejectedLatency.add(s.Latency, s.Times)
		span.RejectedLatency.add(s.Latency, s.Times)
	}
	return span
}

// Missed counts records that were due and never put. How long they had waited counts as the latency of their calls.
func (m *Meter) Missed(at time.Time, waited time.Duration, calls, records int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.add(Sample{At: at, Latency: waited, Times: calls}).Missed += records
	m.flow.Missed += records
}

// Lag notes how many stored records have not been read at a time. The last value is the flow's Unread.
func (m *Meter) Lag(at time.Time, records int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	span := m.add(Sample{At: at})
	span.Lag, m.flow.Lag, m.flow.Unread = higher(span.Lag, &records), higher(m.flow.Lag, &records), records
}

// Cover adds a period to the time in which the flow was counted. The period is widened to include
// all samples since the last call, so that no count lies outside the time that divides it.
func (m *Meter) Cover(from, to time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.earliest.IsZero() && m.earliest.Before(from) {
		from = m.earliest
	}
	if !m.latest.Before(to) {
		to = m.latest.Add(time.Microsecond) // a period excludes its end
	}
	m.flow.cover(from, to)
	m.earliest, m.latest = time.Time{}, time.Time{}
}

// Rates is how much flowed in some time.
type Rates struct {
	Records, Bytes float64 // a second
	Failed         int64   // so far
	Median, P99    time.Duration
	Total          int64 // records so far
	Unknown        int64 // the part of Failed whose outcome is unknown
	Lag            int64 // stored records that have not been read
}

// Since tells what flowed since the last call, or since from if there was none.
func (m *Meter) Since(from, now time.Time) Rates {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.last
	if before.At.IsZero() {
		before.At = from
	}
	seconds := max(now.Sub(before.At).Seconds(), 1e-3)
	r := Rates{
		Records: float64(m.flow.Records-before.Records) / seconds,
		Bytes:   float64(m.flow.Bytes-before.Bytes) / seconds,
		Failed:  m.flow.Rejected + m.flow.Unknown, Unknown: m.flow.Unknown, Total: m.flow.Records, Lag: m.flow.Unread,
		Median: before.latency.At(0.5), P99: before.latency.At(0.99),
	}
	before.latency.h.Reset()
	m.last = Count{At: now, Records: m.flow.Records, Bytes: m.flow.Bytes, Failed: r.Failed, latency: before.latency}
	return r
}

// Flow is a copy of all so far.
func (m *Meter) Flow() *Flow {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.flow.clone()
}

// Records is how many there are so far.
func (m *Meter) Records() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.flow.Records
}
