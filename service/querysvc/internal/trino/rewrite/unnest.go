package rewrite

import (
	"fmt"

	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
)

// unnest keeps Athena's meaning of UNNEST, in which an array of rows gives one column. Trino gives a column
// for each field, so every element is wrapped in a row with one field. That needs no types, unless there are
// more column names than arguments. Then Trino's analysis shows which arguments must stay as they are.
func (w *walker) unnest(u *syntax.Unnest, parent syntax.Node) {
	id := w.guesses
	w.guesses += 1 + len(u.Args)
	names := 0
	if alias, ok := parent.(*syntax.Aliased); ok {
		names = len(alias.Columns)
	}
	if u.Ordinality {
		names--
	}
	if names < len(u.Args) || names >= 2*len(u.Args) || w.Corrections.isWrong(id) {
		return
	}
	w.text.replace(syntax.Span{Start: u.Start, End: u.Start + len("UNNEST")}, fmt.Sprintf("UNNEST/*%d*/", id))
	for _, arg := range u.Args {
		if id++; !w.Corrections.isWrong(id) {
			w.text.insert(arg.Range().Start, fmt.Sprintf("transform/*%d*/(", id))
			w.text.insert(arg.Range().End, ", e -> ROW(e))")
		}
	}
}
