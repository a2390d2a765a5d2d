package health

import (
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/termsafe"
)

// Limits of a report. Users decide how many resources fail and what their errors say, and neither may
// make the status too large to send or hide the conditions of another kind.
const (
	maxPerKind   = 20
	maxTextBytes = 1000
)

// Report returns the conditions to show to an operator: the first few of each kind, followed by one
// that counts the rest. Each text is a single line of limited length. The texts name the resources
// of all accounts, so other users must not see them.
func (b *Board) Report() []Condition {
	all := b.Conditions()
	total, seen := countByKind(all), map[Kind]int{}
	var report []Condition
	for _, c := range all {
		seen[c.Kind]++
		switch {
		case seen[c.Kind] <= maxPerKind:
			report = append(report, Condition{Kind: c.Kind, Subject: line(c.Subject), Message: line(c.Message), Remedy: line(c.Remedy)})
		case seen[c.Kind] == total[c.Kind]:
			rest := fmt.Sprintf("%d more", total[c.Kind]-maxPerKind)
			report = append(report, Condition{
				Kind: c.Kind, Subject: rest, Message: fmt.Sprintf("%s of kind %s", rest, c.Kind), Remedy: "resolve the listed ones to see the rest",
			})
		}
	}
	return report
}

// Counts returns the number of conditions of each kind, including those that Report omits.
func (b *Board) Counts() map[Kind]int { return countByKind(b.Conditions()) }

func countByKind(all []Condition) map[Kind]int {
	counts := map[Kind]int{}
	for _, c := range all {
		counts[c.Kind]++
	}
	return counts
}

func line(text string) string {
	if text = termsafe.Line(text); len(text) <= maxTextBytes {
		return text
	}
	const ellipsis = "..."
	return strings.ToValidUTF8(text[:maxTextBytes-len(ellipsis)], "") + ellipsis
}
