package figures

import (
	"fmt"
	"slices"
	"time"
)

// Verdict says whether a run met one threshold.
type Verdict struct {
	Threshold string  `json:"threshold"` // such as put.p99<50ms
	Limit     float64 `json:"limit"`
	Unit      string  `json:"unit"`     // of Limit and Value: seconds, count, percent, records/s or MB/s
	Observed  string  `json:"observed"` // the value as text, or why there is none
	Passed    bool    `json:"passed"`
	// Value is nil if the run has no samples for the threshold, which then fails.
	Value *float64 `json:"value"`
}

func result(passed bool) string {
	if passed {
		return "passed"
	}
	return "FAILED"
}

// Search is the course and the result of a search for the highest rate that meets the thresholds.
type Search struct {
	Rate float64 `json:"rate"` // in records per second; 0 if no step passed
	// Limit names what prevents a higher rate: server, quota, callers, generator, readers, maximum or unknown.
	Limit  string `json:"limit"`
	Reason string `json:"reason"` // explains Limit in a sentence
	Steps  []Step `json:"steps"`  // in the order in which they ran
	// Warning says why Rate may not be sustainable, if there is a reason to doubt it.
	Warning string `json:"warning,omitempty"`
	// Shards is nil if no step passed, or if the load does not put into shards.
	Shards *Sizing `json:"shards,omitempty"`
}

// Step is one run of a search.
type Step struct {
	Rate     float64   `json:"rate"` // scheduled records per second
	Began    time.Time `json:"began"`
	Put      Summary   `json:"put"`
	Read     *Summary  `json:"read,omitempty"`
	CPU      float64   `json:"cpu"` // the generator's share of the processors that it may use, from 0 to 1
	Passed   bool      `json:"passed"`
	Verdicts []Verdict `json:"verdicts"`
}

// Sizing is the number of shards that a load needs under the quotas.
type Sizing struct {
	// Needed is the number of equal shards that carries the load's own keys; 0 if no number does.
	Needed int `json:"needed"`
	// Each of these is the least that one quota requires if the keys spread evenly.
	ForRecords int      `json:"forRecords"`
	ForBytes   int      `json:"forBytes"`
	ForReads   int      `json:"forReads"`
	Notes      []string `json:"notes"` // sentences that explain the result
}

// Summary holds the counts and latencies of a flow or a span, without histograms and series.
type Summary struct {
	Seconds  float64 `json:"seconds"`
	Records  int64   `json:"records"`
	Bytes    int64   `json:"bytes"`
	Rejected int64   `json:"rejected"`
	Unknown  int64   `json:"unknown"`
	Missed   int64   `json:"missed"`
	Unread   int64   `json:"unread"`
	Lag      *int64  `json:"lag,omitempty"`

	// A latency without samples is nil.
	Latency         *Percentiles `json:"latency,omitempty"`
	RejectedLatency *Percentiles `json:"rejectedLatency,omitempty"`
}

// Percentiles summarize a histogram, in microseconds.
type Percentiles struct {
	P50 int64 `json:"p50"`
	P99 int64 `json:"p99"`
	Max int64 `json:"max"`
}

func (h *Histogram) percentiles() *Percentiles {
	if h == nil || h.Count() == 0 {
		return nil
	}
	return &Percentiles{h.At(0.5).Microseconds(), h.At(0.99).Microseconds(), h.At(1).Microseconds()}
}

// Summary returns the summary of the flow.
func (f *Flow) Summary() Summary {
	return Summary{
		Seconds: f.Seconds, Records: f.Records, Bytes: f.Bytes, Rejected: f.Rejected, Unknown: f.Unknown, Missed: f.Missed,
		Unread: f.Unread, Lag: f.Lag, Latency: f.Latency.percentiles(), RejectedLatency: f.RejectedLatency.percentiles(),
	}
}

func (s *Span) summary() Summary {
	return Summary{
		Seconds: s.Seconds, Records: s.Records, Bytes: s.Bytes, Rejected: s.Failed - s.Unknown, Unknown: s.Unknown, Missed: s.Missed,
		Lag: s.Lag, Latency: s.Latency.percentiles(), RejectedLatency: s.RejectedLatency.percentiles(),
	}
}

// conclusions returns the result of the search in sentences.
func (s *Search) conclusions() []string {
	all := []string{"No rate met the thresholds.", s.Reason}
	if s.Rate > 0 {
		all[0] = fmt.Sprintf("The highest rate that met the thresholds is %s records/s. The figures below are of that step.", Grouped(s.Rate))
	}
	if s.Warning != "" {
		all = append(all, s.Warning)
	}
	if s.Shards != nil {
		all = append(all, s.Shards.Notes...)
	}
	return all
}

// table returns a header and a row for each step.
func (s *Search) table() [][]string {
	reads := slices.ContainsFunc(s.Steps, func(step Step) bool { return step.Read != nil })
	header := []string{"rate", "stored/s", "rejected", "unknown", "not sent", "put p50", "put p99"}
	if reads {
		header = append(header, "read p99", "lag")
	}
	rows := [][]string{append(header, "CPU", "result")}
	for _, step := range s.Steps {
		put := step.Put
		p50, p99 := put.Latency.texts()
		row := []string{
			Grouped(step.Rate), Grouped(perSecond(put.Records, put.Seconds)),
			whole(put.Rejected), whole(put.Unknown), whole(put.Missed), p50, p99,
		}
		if reads {
			row = append(row, step.readCells()...)
		}
		rows = append(rows, append(row, fmt.Sprintf("%.0f %%", 100*step.CPU), step.outcome()))
	}
	return rows
}

func (s Step) readCells() []string {
	p99, lag := "-", "-"
	if s.Read != nil {
		_, p99 = s.Read.Latency.texts()
		if s.Read.Lag != nil {
			lag = whole(*s.Read.Lag)
		}
	}
	return []string{p99, lag}
}

func (p *Percentiles) texts() (p50, p99 string) {
	if p == nil {
		return "-", "-"
	}
	return Took(time.Duration(p.P50) * time.Microsecond), Took(time.Duration(p.P99) * time.Microsecond)
}

// outcome returns the step's result, with the thresholds that it failed.
func (s Step) outcome() string {
	text := result(s.Passed)
	for _, v := range s.Verdicts {
		if !v.Passed {
			text += " " + v.Threshold
		}
	}
	return text
}
