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
	Seconds     float64   `json:"seconds"`
	Processes   int       `json:"processes"` // whose figures these are
	Interrupted bool      `json:"interrupted,omitempty"`

	Put     *Flow    `json:"put,omitempty"`
	Read    *Flow    `json:"read,omitempty"`
	Checked *Checked `json:"checked,omitempty"`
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
	return &r, nil
}
