package figures

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// shares are the percentiles that are told.
var shares = []struct {
	name string
	of   float64
}{{"p50", 0.5}, {"p90", 0.9}, {"p99", 0.99}, {"p99.9", 0.999}, {"max", 1}}

// figure is one number of a report.
type figure struct {
	name  string
	value float64
	text  string
}

// figures are those of one flow.
func (f *Flow) figures(seconds float64) []figure {
	seconds = max(seconds, 1e-3)
	rate, bytes := float64(f.Records)/seconds, float64(f.Bytes)/seconds
	all := []figure{
		{"records", float64(f.Records), Grouped(float64(f.Records))},
		{"records/s", rate, Grouped(rate)},
		{"MB/s", bytes / 1e6, fmt.Sprintf("%.1f", bytes/1e6)},
		{"calls/s", float64(f.Calls) / seconds, Grouped(float64(f.Calls) / seconds)},
	}
	if f.Latency.Count() == 0 {
		return all
	}
	for _, s := range shares {
		at := f.Latency.At(s.of)
		all = append(all, figure{s.name, at.Seconds(), Took(at)})
	}
	return all
}

// flows are the flows that the report has, with what their latency is.
func (r *Report) flows() (all []namedFlow) {
	if r.Put != nil {
		all = append(all, namedFlow{"put", "measured from a call's scheduled time to its response", r.Put})
	}
	if r.Read != nil {
		latency := "measured from a put's scheduled time to the record's arrival at the reader"
		if r.Put == nil {
			latency = "measured from a read request to its response"
		}
		all = append(all, namedFlow{"read", latency, r.Read})
	}
	return all
}

type namedFlow struct {
	name    string
	latency string
	*Flow
}

// Text writes what a person at a terminal wants to know.
func (r *Report) Text(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s for %s%s\n", r.Load, Took(time.Duration(r.Seconds*float64(time.Second))), r.circumstances())
	for _, f := range r.flows() {
		fmt.Fprintf(&b, "\n%s\n", f.name)
		t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
		for _, g := range f.figures(r.Seconds) {
			fmt.Fprintf(t, "  %s\t%s\n", g.name, g.text)
		}
		for _, code := range slices.Sorted(maps.Keys(f.Errors)) {
			fmt.Fprintf(t, "  rejected: %s\t%s\n", code, Grouped(float64(f.Errors[code])))
		}
		if f.Missed > 0 {
			fmt.Fprintf(t, "  scheduled but not sent\t%s\n", Grouped(float64(f.Missed)))
		}
		_ = t.Flush() // a strings.Builder takes everything
	}
	if r.Checked != nil {
		r.Checked.text(&b, r.ruledOut())
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func (r *Report) circumstances() string {
	text := ""
	if r.Processes > 1 {
		text = fmt.Sprintf(", %d processes", r.Processes)
	}
	if r.Interrupted {
		text += ", interrupted"
	}
	return text
}

// ruledOut lists what a check without violations has shown not to happen. Queues promise no order.
func (r *Report) ruledOut() string {
	if r.Load == "queue" {
		return "lost, changed, in flight twice or delivered after its acknowledgement"
	}
	return "lost, changed, moved, reordered or duplicated"
}

func (c *Checked) text(b *strings.Builder, ruledOut string) {
	fmt.Fprintf(b, "\nchecked\n  %s records acknowledged, %s rejected, %s with unknown outcome; %s read\n",
		Grouped(float64(c.Acknowledged)), Grouped(float64(c.Refused)), Grouped(float64(c.Unknown)), Grouped(float64(c.Served)))
	if len(c.Broken) == 0 {
		fmt.Fprintln(b, "  no record was", ruledOut)
		return
	}
	for _, kind := range slices.Sorted(maps.Keys(c.Broken)) {
		fmt.Fprintf(b, "  VIOLATION: %s %s\n", Grouped(float64(c.Broken[kind])), kind)
	}
	for _, e := range c.Examples {
		fmt.Fprintf(b, "    %s\n", e)
	}
}

// Compare writes the figures of two reports beside each other, and the ratio of b to a.
func Compare(w io.Writer, a, b *Report) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "FIGURE\tA\tB\tB / A")
	for _, s := range differences(a, b) {
		fmt.Fprintln(t, s)
	}
	others := map[string]namedFlow{}
	for _, f := range b.flows() {
		others[f.name] = f
	}
	for _, f := range a.flows() {
		other, both := others[f.name]
		if !both {
			continue
		}
		theirs := map[string]figure{}
		for _, g := range other.figures(b.Seconds) {
			theirs[g.name] = g
		}
		for _, g := range f.figures(a.Seconds) {
			o, both := theirs[g.name]
			if !both {
				continue
			}
			ratio := "-"
			if g.value != 0 {
				ratio = fmt.Sprintf("%.2f", o.value/g.value)
			}
			fmt.Fprintf(t, "%s %s\t%s\t%s\t%s\n", f.name, g.name, g.text, o.text, ratio)
		}
	}
	return t.Flush()
}

// differences are the settings in which two reports are not alike, as rows.
func differences(a, b *Report) (rows []string) {
	if a.Load != b.Load {
		rows = append(rows, "load\t"+a.Load+"\t"+b.Load+"\t")
	}
	theirs := map[string]string{}
	for _, s := range b.Setup {
		theirs[s.Name] = s.Value
	}
	for _, s := range a.Setup {
		if theirs[s.Name] != s.Value {
			rows = append(rows, s.Name+"\t"+s.Value+"\t"+theirs[s.Name]+"\t")
		}
	}
	return rows
}

// Took is a time in the unit that suits it.
func Took(d time.Duration) string {
	switch s := d.Seconds(); {
	case s >= 100:
		return fmt.Sprintf("%.0f s", s)
	case s >= 1:
		return fmt.Sprintf("%.2f s", s)
	case s >= 1e-3:
		return fmt.Sprintf("%.2f ms", s*1e3)
	}
	return fmt.Sprintf("%d µs", d.Microseconds())
}

// Grouped is a whole number with commas.
func Grouped(v float64) string {
	s := fmt.Sprintf("%.0f", v)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
