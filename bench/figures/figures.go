package figures

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/runnel-io/runnel/internal/lib/lists"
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

func counted(name string, n int64) figure { return figure{name, float64(n), whole(n)} }

// figures are those of one flow. Every format shows all of them.
func (f namedFlow) figures() []figure {
	megabytes := f.Rate(f.Bytes) / 1e6
	all := []figure{
		counted("records", f.Records),
		{"records/s", f.Rate(f.Records), Grouped(f.Rate(f.Records))},
		{"MB/s", megabytes, fmt.Sprintf("%.2f", megabytes)},
		{"calls/s", f.Rate(f.Calls), Grouped(f.Rate(f.Calls))},
		{"counted for", f.Seconds, Took(time.Duration(f.Seconds * float64(time.Second)))},
	}
	if f.Latency.Count() > 0 {
		for _, s := range shares {
			all = append(all, latency(s.name, &f.Latency, s.of))
		}
	}
	return append(all, f.failures()...)
}

func latency(name string, h *Histogram, share float64) figure {
	at := h.At(share)
	return figure{name, at.Seconds(), Took(at)}
}

// failures are the figures of all that was not stored or not read.
func (f namedFlow) failures() (all []figure) {
	kind := func(name string, total int64, unknown bool, h *Histogram) {
		all = append(all, counted(name, total))
		for _, code := range slices.Sorted(maps.Keys(f.Errors)) {
			if outcomeUnknown(code) == unknown {
				all = append(all, counted(name+": "+code, f.Errors[code]))
			}
		}
		if h != nil {
			all = append(all, latency(name+" p50", h, 0.5), latency(name+" p99", h, 0.99))
		}
	}
	optional := func(name string, n int64) {
		if n > 0 {
			all = append(all, counted(name, n))
		}
	}
	if f.name == "put" {
		kind("rejected", f.Rejected, false, f.RejectedLatency)
		kind("unknown outcome", f.Unknown, true, f.UnknownLatency)
		all = append(all, counted("scheduled but not sent", f.Missed))
		optional("partly stored calls", f.Partial)
		optional("retried by the producer", f.Retried)
		return all
	}
	if f.countsFailures() {
		kind("rejected calls", f.Rejected, false, f.RejectedLatency)
	}
	if f.Unknown > 0 {
		kind("unanswered calls", f.Unknown, true, f.UnknownLatency)
	}
	if f.Lag != nil {
		all = append(all, counted("highest lag", *f.Lag), counted("unread at the end", f.Unread))
	}
	return all
}

// countsFailures reports whether the flow's count of failures means anything.
func (f namedFlow) countsFailures() bool {
	return f.name == "put" || f.Rejected > 0 || !f.Legacy && !f.FailuresUncounted
}

// warnings returns what a reader of the rates and latencies must not overlook.
func (f namedFlow) warnings() (all []string) {
	total, what := f.Records+f.Rejected+f.Unknown+f.Missed, "records"
	if f.name == "read" {
		total, what = f.Calls+f.Rejected+f.Unknown, "calls"
	}
	warn := func(n int64, text string) {
		if n > 0 {
			all = append(all, fmt.Sprintf("%s of %s %s (%.3g %%) %s.", whole(n), whole(total), what, 100*float64(n)/float64(total), text))
		}
	}
	warn(f.Rejected, "were rejected")
	warn(f.Unknown, "have an unknown outcome")
	warn(f.Missed, "were scheduled but not sent")
	if f.Unread > 0 {
		all = append(all, fmt.Sprintf("The drain did not finish: %s records were not read, and the latency does not include them.", whole(f.Unread)))
	}
	if caveat := f.legacyCaveat(); caveat != "" {
		all = append(all, caveat)
	}
	return all
}

// legacyCaveat returns what is wrong with figures of an older release, or "".
func (f namedFlow) legacyCaveat() string {
	switch {
	case f.Legacy && f.name == "read":
		return "An older release measured this. It did not count throttled reads or unread records."
	case f.Legacy && len(f.Errors) > 0:
		return "An older release measured this. Its latency includes the calls that failed."
	}
	return ""
}

// flows are the flows that the report has, with what their latency is.
func (r *Report) flows() (all []namedFlow) {
	if r.Put != nil {
		all = append(all, namedFlow{"put", "measured from a call's scheduled time to its response, without the calls that failed entirely", r.timed(r.Put)})
	}
	if r.Read != nil {
		latency := "measured from a put's scheduled time to the record's arrival at the reader"
		if r.Put == nil {
			latency = "measured from a read request to its response"
		}
		all = append(all, namedFlow{"read", latency, r.timed(r.Read)})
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
	if r.Search != nil {
		section(&b, "search", r.Search.table(), r.Search.conclusions())
	}
	for _, f := range r.flows() {
		section(&b, f.name, rowsOf(f.figures()), f.warnings())
	}
	if len(r.Totals) > 0 {
		section(&b, "totals", rowsOf(r.totals()), nil)
	}
	if r.Checked != nil {
		r.Checked.text(&b, r.ruledOut())
	}
	if len(r.Verdicts) > 0 {
		section(&b, "thresholds", r.verdictRows(), nil)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func (r *Report) totals() []figure {
	return lists.Map(r.Totals, func(t Total) figure { return counted(t.Name, t.Value) })
}

func rowsOf(all []figure) [][]string {
	return lists.Map(all, func(g figure) []string { return []string{g.name, g.text} })
}

// section writes a heading, a table and sentences.
func section(b *strings.Builder, heading string, rows [][]string, sentences []string) {
	fmt.Fprintf(b, "\n%s\n", heading)
	t := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		fmt.Fprintf(t, "  %s\n", strings.Join(row, "\t"))
	}
	_ = t.Flush() // a strings.Builder takes everything
	for _, s := range sentences {
		fmt.Fprintf(b, "  %s\n", s)
	}
}

func (r *Report) verdictRows() [][]string {
	return lists.Map(r.Verdicts, func(v Verdict) []string { return []string{v.Threshold, v.Observed, result(v.Passed)} })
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
	switch r.Load {
	case "queue":
		return "lost, changed, in flight twice or delivered after its acknowledgement"
	case "usual": // it compares only sequence numbers
		return "lost or read twice"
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

func whole(n int64) string { return Grouped(float64(n)) }

// Grouped is a whole number with commas.
func Grouped(v float64) string {
	s := fmt.Sprintf("%.0f", v)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
