// Package figures keeps the figures of a load while it runs, in bounded memory however long
// that is, and shows them: as text, JSON, CSV and a page of HTML that needs nothing else.
// Reports of several processes are combined, exactly, and two reports are compared.
//
// It knows nothing of how records are put or read.
package figures

import (
	"encoding/json"
	"fmt"
	"io"
	"time"
)

// Format is the version of the JSON form.
const Format = 1

// Report is what a run of a load came to.
type Report struct {
	Format      int       `json:"format"`
	Load        string    `json:"load"` // produce, consume ...
	Setup       []Setting `json:"setup"`
	Began       time.Time `json:"began"`
	Seconds     float64   `json:"seconds"`   // of the load; each flow has its own time for its rates
	Processes   int       `json:"processes"` // whose figures these are
	Interrupted bool      `json:"interrupted,omitempty"`

	Put     *Flow    `json:"put,omitempty"`
	Read    *Flow    `json:"read,omitempty"`
	Checked *Checked `json:"checked,omitempty"`
	Totals  []Total  `json:"totals,omitempty"`

	Verdicts []Verdict `json:"verdicts,omitempty"`
	// Search is set if the report is that of one step of a search: the best, or else the last.
	Search *Search `json:"search,omitempty"`
}

// Total is a count that only some loads have, such as the checkpoints of a consumer group.
type Total struct {
	Name  string `json:"name"`
	Value int64  `json:"value"`
}

// Setting is one thing that the load was told.
type Setting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Checked is what became of the promises that acknowledged records are kept, once and in order.
type Checked struct {
	Rounds       int            `json:"rounds"`
	Acknowledged int64          `json:"acknowledged"`
	Refused      int64          `json:"refused"`
	Unknown      int64          `json:"unknown"` // puts of which nobody knows whether they are stored
	Served       int64          `json:"served"`  // records, to all readers together
	Broken       map[string]int `json:"broken"`  // promises, by kind
	Examples     []string       `json:"examples,omitempty"`
}

// Add adds another check.
func (c *Checked) Add(o *Checked) {
	c.Rounds += o.Rounds
	c.Acknowledged += o.Acknowledged
	c.Refused += o.Refused
	c.Unknown += o.Unknown
	c.Served += o.Served
	if c.Broken == nil {
		c.Broken = map[string]int{}
	}
	for kind, n := range o.Broken {
		c.Broken[kind] += n
	}
	const kept = 100
	c.Examples = append(c.Examples, o.Examples[:min(len(o.Examples), max(0, kept-len(c.Examples)))]...)
}

// WriteJSON writes the report for Read, and for other programs.
func (r *Report) WriteJSON(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", " ")
	return enc.Encode(r)
}

// Read reads what WriteJSON wrote.
func Read(from io.Reader) (*Report, error) {
	var r Report
	if err := json.NewDecoder(from).Decode(&r); err != nil {
		return nil, fmt.Errorf("not a JSON report from runnel bench: %w", err)
	}
	if r.Format != Format {
		return nil, fmt.Errorf("the report has format version %d, but this version of runnel reads only version %d", r.Format, Format)
	}
	for _, f := range []*Flow{r.Put, r.Read} {
		if err := f.check(); err != nil {
			return nil, err
		}
	}
	if r.Seconds < 0 || r.Seconds > maxSeconds {
		return nil, fmt.Errorf("the report is corrupt: its load lasted %g seconds", r.Seconds)
	}
	r.Put, r.Read = r.upgraded(r.Put), r.upgraded(r.Read)
	return &r, nil
}

// maxSeconds is a century, which a time.Duration can hold.
const maxSeconds = 100 * 365 * 24 * 3600

// upgraded fills in what can be derived for a flow of an older release, which has no time of its own.
func (r *Report) upgraded(f *Flow) *Flow {
	if f == nil || f.Seconds > 0 || r.Seconds == 0 {
		return f
	}
	f = r.timed(f)
	f.Legacy, f.Rejected, f.Unknown = true, 0, 0
	for code, n := range f.Errors {
		f.classify(code, n)
	}
	if n := len(f.Spans); n > 0 && f.Missed > 0 {
		f.Spans[n-1].Missed = f.Missed
	}
	return f
}
