package redshiftsql

import (
	"fmt"
	"slices"
	"strings"
)

// NumberPlaceholders replaces JDBC's placeholders ? by $1, $2 and so on, and returns their count. As in PostgreSQL's
// JDBC driver, ?? is a question mark of an operator.
func (src Source) NumberPlaceholders() (_ Source, count int, _ error) {
	var out strings.Builder
	for at := 0; at < len(src.Text); {
		t, err := scan(src.Text, at)
		switch rest := src.Text[t.start:]; {
		case err != nil:
			return src, 0, err
		case strings.HasPrefix(rest, "??"):
			out.WriteString(src.Text[at:t.end])
			t.end++
		case strings.HasPrefix(rest, "?"):
			count++
			fmt.Fprintf(&out, "%s $%d ", src.Text[at:t.start], count)
		default:
			out.WriteString(src.Text[at:t.end])
		}
		at = int(t.end)
	}
	return Source{out.String(), src.Line}, count, nil
}

// FitsTransaction reports whether a script neither controls transactions nor has a statement that cannot run in one.
// Syntax errors are left for the script's run to report.
func FitsTransaction(script string) bool {
	statements, _ := Split(script)
	return !slices.ContainsFunc(statements, func(src Source) bool {
		s, err := src.Parse()
		return err == nil && (s.is(0, "begin", "start", "commit", "end", "rollback", "abort", "vacuum", "reindex") ||
			s.is(0, "create", "drop") && (s.is(1, "database") || s.is(2, "concurrently") || s.is(3, "concurrently")))
	})
}
