package rewrite

import (
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/fraction"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
)

// fillLiterals fills in the parameters, and gives literals such as 1.0 their types, in the text and in the parameters.
// Trino 476 has no setting that reads them as doubles.
func (w *walker) fillLiterals(statement syntax.Node) error {
	texts := lists.Map(w.parameters, parameter)
	values := lists.Map(texts, func(text string) syntax.Expr {
		value, _ := syntax.ParseExpr(text) // Verify reports what does not parse
		return value
	})
	replacements, err := fraction.Resolve(statement, values, w.written)
	if err != nil {
		return invalid("%v", err)
	}
	w.text.replaceLiterals(statement, replacements)
	for _, p := range w.placeholders {
		value := &Text{source: texts[p.Index], span: syntax.Span{End: len(texts[p.Index])}}
		value.replaceLiterals(values[p.Index], replacements)
		value.apply()
		w.text.replace(p.Span, " "+value.SQL+" ")
	}
	return nil
}

func (t *Text) replaceLiterals(root syntax.Node, replacements map[*syntax.Literal]syntax.Literal) {
	syntax.Walk(root, func(n syntax.Node) bool {
		if l, ok := n.(*syntax.Literal); ok {
			if replacement, ok := replacements[l]; ok {
				t.replace(l.Span, " "+replacement.Value+" ")
			}
		}
		return true
	})
}

// Literals returns the text of n, which was parsed from sql, with no change but the types of literals such as 1.0.
func Literals(sql string, n syntax.Node) (string, error) {
	w := &walker{text: &Text{source: sql, span: n.Range()}}
	err := w.fillLiterals(n)
	w.text.apply()
	return w.text.SQL, err
}
