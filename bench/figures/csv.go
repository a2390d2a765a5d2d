package figures

import (
	"encoding/csv"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lib/lists"
)

// csvColumns may only grow at the end, because scripts select columns by number.
var csvColumns = []string{
	"time", "seconds", "flow", "records", "bytes", "failed", "p50_us", "p99_us", "highest_us",
	"rejected", "unknown", "not_sent", "rejected_p50_us", "rejected_p99_us", "lag", "unread", "retried",
	"rate", "shards", "threshold", "result", "detail",
}

// csvRow holds the cells of a row by their column.
type csvRow map[string]string

// WriteCSV writes a row for each span of each flow, times in microseconds. Rows for the totals,
// the check, the verdicts and a search follow; the column "flow" tells the kinds of rows apart.
func (r *Report) WriteCSV(w io.Writer) error {
	var rows []csvRow
	for _, f := range r.flows() {
		rows = append(rows, f.csvRows()...)
	}
	for _, t := range r.Totals {
		rows = append(rows, csvRow{"flow": "total", "result": integer(t.Value), "detail": asText(t.Name)})
	}
	rows = append(rows, r.csvMarks()...)
	if r.Checked != nil {
		rows = append(rows, r.Checked.csvRows()...)
	}
	for _, v := range r.Verdicts {
		rows = append(rows, csvRow{"flow": "threshold", "threshold": v.Threshold, "result": result(v.Passed), "detail": v.Observed})
	}
	if r.Search != nil {
		rows = append(rows, r.Search.csvRows(r.Read != nil && r.Read.FailuresUncounted)...)
	}
	out := csv.NewWriter(w)
	_ = out.Write(csvColumns) // Error tells
	for _, row := range rows {
		_ = out.Write(lists.Map(csvColumns, func(column string) string { return row[column] }))
	}
	out.Flush()
	return out.Error()
}

// omitFailures empties the cells of failures that were not counted. The column "failed" stays a
// number, because released scripts add it up.
func (row csvRow) omitFailures() { row["rejected"], row["unknown"] = "", "" }

// csvMarks returns the rows that say why the figures may be incomplete.
func (r *Report) csvMarks() (rows []csvRow) {
	if r.Interrupted {
		rows = append(rows, csvRow{"flow": "interrupted"})
	}
	for _, f := range r.flows() {
		if f.Legacy {
			rows = append(rows, csvRow{"flow": "older release", "result": f.name, "detail": f.legacyCaveat()})
		}
	}
	return rows
}

func (c *Checked) csvRows() []csvRow {
	rows := []csvRow{{
		"flow": "checked", "result": result(len(c.Broken) == 0),
		"detail": fmt.Sprintf("%d records acknowledged, %d rejected, %d with unknown outcome; %d read", c.Acknowledged, c.Refused, c.Unknown, c.Served),
	}}
	for _, kind := range slices.Sorted(maps.Keys(c.Broken)) {
		rows = append(rows, csvRow{"flow": "violation", "result": strconv.Itoa(c.Broken[kind]), "detail": asText(kind)})
	}
	return rows
}

func (f namedFlow) csvRows() (rows []csvRow) {
	for i, s := range f.Spans {
		t := s.summary()
		last := i == len(f.Spans)-1
		if last { // these are known only at the end, and so each column adds up to the flow's total
			t.Unread = f.Unread
		}
		row := t.csvRow(f.name, time.Unix(f.First+int64(i)*f.Span, 0))
		if !f.countsFailures() {
			row.omitFailures()
		}
		if last && f.Retried > 0 {
			row["retried"] = integer(f.Retried)
		}
		rows = append(rows, row)
	}
	return rows
}

func (s *Search) csvRows(readFailuresUncounted bool) (rows []csvRow) {
	for _, step := range s.Steps {
		first := len(rows)
		rows = append(rows, step.Put.csvRow("step put", step.Began))
		if step.Read != nil {
			row := step.Read.csvRow("step read", step.Began)
			if readFailuresUncounted {
				row.omitFailures()
			}
			rows = append(rows, row)
		}
		for _, row := range rows[first:] {
			row["rate"] = decimal(step.Rate)
			row["result"], row["threshold"], _ = strings.Cut(step.outcome(), " ")
		}
	}
	row := csvRow{"flow": "search", "rate": decimal(s.Rate), "result": s.Limit, "detail": strings.Join(s.conclusions(), " ")}
	if s.Shards != nil && s.Shards.Needed > 0 {
		row["shards"] = strconv.Itoa(s.Shards.Needed)
	}
	return append(rows, row)
}

func (t Summary) csvRow(flow string, at time.Time) csvRow {
	var accepted Percentiles
	if t.Latency != nil {
		accepted = *t.Latency
	}
	row := csvRow{
		"time": at.UTC().Format(time.RFC3339), "seconds": decimal(t.Seconds), "flow": flow,
		"records": integer(t.Records), "bytes": integer(t.Bytes), "failed": integer(t.Rejected + t.Unknown),
		"p50_us": integer(accepted.P50), "p99_us": integer(accepted.P99), "highest_us": integer(accepted.Max),
		"rejected": integer(t.Rejected), "unknown": integer(t.Unknown), "not_sent": integer(t.Missed), "unread": integer(t.Unread),
	}
	if p := t.RejectedLatency; p != nil {
		row["rejected_p50_us"], row["rejected_p99_us"] = integer(p.P50), integer(p.P99)
	}
	if t.Lag != nil {
		row["lag"] = integer(*t.Lag)
	}
	return row
}

// asText keeps a spreadsheet from taking a cell for a formula. A merged report's names come from files.
func asText(cell string) string {
	if cell != "" && strings.ContainsRune("=+-@\t\r", rune(cell[0])) {
		return "'" + cell
	}
	return cell
}

func integer(n int64) string { return strconv.FormatInt(n, 10) }

func decimal(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }
