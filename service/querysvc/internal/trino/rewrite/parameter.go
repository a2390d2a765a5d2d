package rewrite

import (
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/trinoclient"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
)

var literalTypes = strings.Fields("date time timestamp decimal double real bigint varchar json uuid")

// parameter returns value if it is a constant in SQL syntax. Any other text is a string, as on the default
// engine, because clients such as awswrangler send strings without quotes.
func parameter(value string) string {
	e, err := syntax.ParseExpr(value)
	if err != nil || e.Range().In(value) != strings.Trim(value, " ") || !isConstant(e, value) {
		return trinoclient.Literal(value)
	}
	if l, ok := e.(*syntax.Literal); ok && l.Kind == syntax.IntegerLiteral && l.Value[0] != '-' {
		return value // LIMIT allows no parentheses
	}
	return "(" + value + ")"
}

func isConstant(e syntax.Expr, text string) bool {
	switch e := e.(type) {
	case *syntax.Literal:
		return e.Kind != syntax.IntegerLiteral || strings.Trim(e.In(text), "-0123456789") == "" // not 0x1F or 2026_03
	case *syntax.Interval, *syntax.Type:
		return true
	case *syntax.TypedLiteral:
		return slices.Contains(literalTypes, e.Type)
	case *syntax.Unary:
		if e.Op != "+" {
			return false
		}
	case *syntax.Call:
		if name := e.Name.String(); name != "map" && name != "date" {
			return false
		}
	case *syntax.Row:
		if text[e.Start] == '(' {
			return false
		}
	case *syntax.Cast, *syntax.Array:
	default:
		return false
	}
	return !slices.ContainsFunc(syntax.Children(e), func(child syntax.Node) bool { return !isConstant(child, text) })
}
