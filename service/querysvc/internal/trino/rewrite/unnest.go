package rewrite

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/lake/trinoclient"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
)

// maxCorrections limits how often a statement is analysed again.
const maxCorrections = 32

// Unnest keeps Athena's meaning of UNNEST, in which an array of rows gives one column. Trino gives a column
// for each field, so every element is wrapped in a row with one field. That needs no types, unless there are
// more column names than arguments. Then Trino's analysis shows which arguments must stay as they are.
type Unnest struct{ plain []int }

func (w *walker) unnest(u *syntax.Unnest, parent syntax.Node) {
	id := w.unnests
	w.unnests += 1 + len(u.Args)
	names := 0
	if alias, ok := parent.(*syntax.Aliased); ok {
		names = len(alias.Columns)
	}
	if u.Ordinality {
		names--
	}
	if names < len(u.Args) || names >= 2*len(u.Args) || slices.Contains(w.Unnest.plain, id) {
		return
	}
	w.text.replace(syntax.Span{Start: u.Start, End: u.Start + len("UNNEST")}, fmt.Sprintf("UNNEST/*%d*/", id))
	for _, arg := range u.Args {
		if id++; !slices.Contains(w.Unnest.plain, id) {
			w.text.insert(arg.Range().Start, fmt.Sprintf("transform/*%d*/(", id))
			w.text.insert(arg.Range().End, ", e -> ROW(e))")
		}
	}
}

// Correct reports whether an error was caused by wrapping, and if so avoids that in the next rewrite.
func (u *Unnest) Correct(t *Text, e *trinoclient.Error) bool {
	marker := map[string]string{"FUNCTION_NOT_FOUND": "transform/*%d*/", "MISMATCHED_COLUMN_ALIASES": "UNNEST/*%d*/"}[e.ErrorName]
	var id int
	_, err := fmt.Sscanf(t.SQL[t.offset(e.ErrorLocation.LineNumber, e.ErrorLocation.ColumnNumber):], marker, &id)
	if err != nil || slices.Contains(u.plain, id) || len(u.plain) == maxCorrections {
		return false
	}
	u.plain = append(u.plain, id)
	return true
}
