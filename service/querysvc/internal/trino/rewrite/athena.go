package rewrite

import (
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
)

// call makes from_unixtime(x) a timestamp without a zone, as it is on the default engine.
func (w *walker) call(c *syntax.Call) {
	if len(c.Args) == 1 && c.Name.Parts[0].Lower() == "from_unixtime" && w.text.source[c.End-1] == ')' {
		w.text.insert(c.Start, " CAST(")
		w.text.replace(syntax.Span{Start: c.End - 1, End: c.End}, ") AS timestamp(3))")
	}
}

// truncate lets truncate(x, digits) take a double, such as 100.0 * a / b. Trino has it only for decimals.
func (w *walker) truncate(c *syntax.Call) {
	if len(c.Args) != 2 || c.Name.String() != "truncate" || w.text.source[c.End-1] != ')' {
		return
	}
	id := w.guesses
	if w.guesses++; !w.Corrections.isWrong(id) {
		w.text.replace(c.Name.Span, fmt.Sprintf(" truncate/*%d*/", id))
		return
	}
	w.text.replace(c.Name.Span, " CAST(truncate")
	w.text.insert(c.Args[0].Range().Start, "CAST(")
	w.text.insert(c.Args[0].Range().End, " AS decimal(38, 18))")
	w.text.replace(syntax.Span{Start: c.End - 1, End: c.End}, ") AS double)")
}

// subscript makes m['key'] NULL if the map lacks the key. Trino would fail, and still does for other
// subscripts: without types, only a string shows that the operand is a map.
func (w *walker) subscript(s *syntax.Subscript) {
	key, ok := s.Index.(*syntax.Literal)
	if !ok || key.Kind != syntax.StringLiteral {
		return
	}
	gap := w.text.source[s.Base.Range().End:key.Start]
	if strings.Count(gap, "[") != 1 { // a comment has one too
		return
	}
	open := s.Base.Range().End + strings.Index(gap, "[")
	w.text.insert(s.Start, " element_at(")
	w.text.replace(syntax.Span{Start: open, End: open + 1}, ", ")
	w.text.replace(syntax.Span{Start: s.End - 1, End: s.End}, ")")
}
