package sqltext

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/rivo/uniseg"

	"github.com/runnel-io/runnel/internal/lib/termsafe"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// excerptMargin is the number of characters that an excerpt shows on each side of an error's start.
const excerptMargin = 70

// Message returns an error in code with its position.
func Message(d *runnelv1.SqlDiagnostic) string {
	if d.GetLine() == 0 {
		return d.GetMessage()
	}
	return fmt.Sprintf("line %d, column %d: %s", d.GetLine(), d.GetColumn(), d.GetMessage())
}

// Excerpt returns the line of code that has the error, and below it a line that marks the place.
// It returns "" if the error has no position in code.
func Excerpt(code string, d *runnelv1.SqlDiagnostic) string {
	lines, number := strings.Split(code, "\n"), int(d.GetLine())
	if number < 1 || number > len(lines) {
		return ""
	}
	line := []rune(strings.TrimSuffix(lines[number-1], "\r"))
	from, to := min(max(int(d.GetColumn())-1, 0), len(line)), len(line)
	if d.GetEndLine() == d.GetLine() {
		to = max(from, int(d.GetEndColumn()))
	}
	first, last := max(0, from-excerptMargin), min(len(line), from+excerptMargin)
	to = min(to, last)
	show := func(part []rune) string { return termsafe.Line(strings.ReplaceAll(string(part), "\t", "    ")) }
	before, marked, after := show(line[first:from]), show(line[from:to]), show(line[to:last])
	if first > 0 {
		before = "..." + before
	}
	if last < len(line) {
		after += "..."
	}
	label := strconv.Itoa(number)
	return fmt.Sprintf("%s | %s\n%*s | %*s%s", label, before+marked+after,
		len(label), "", uniseg.StringWidth(before), "", strings.Repeat("^", max(1, uniseg.StringWidth(marked))))
}

// Columns lists the first columns of a stream as they are declared in SQL.
func Columns(columns []*runnelv1.SqlColumn) string {
	const shown = 30
	var parts []string
	for _, c := range columns[:min(shown, len(columns))] {
		// The maximum length is also the default.
		parts = append(parts, Quote(c.GetName())+" "+strings.Replace(c.GetType(), "VARCHAR(65534)", "VARCHAR", 1))
	}
	if len(columns) > shown {
		parts = append(parts, fmt.Sprintf("and %d more", len(columns)-shown))
	}
	return termsafe.Line(strings.Join(parts, ", "))
}
