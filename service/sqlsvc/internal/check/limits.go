package check

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Short code can stand for a large plan, through "*", user functions, aliases and named windows.
// These limits apply after expansion, and bound both the time to compile and the work per row.
const (
	maxColumns         = 2_000      // of a stream, a select list, or a list of keys
	maxOperators       = 2_000      // sources, windows and sub-queries in a script
	maxJoined          = 64         // sources in one FROM clause
	maxExpressionDepth = 1_000      // a + b + c has depth 3
	maxExpressionTerms = 50_000     // the expr.Size of one expression
	maxScriptTerms     = 500_000    // the same in a script
	maxComparisons     = 50_000_000 // of names and terms, while searching lists
	maxWindowMs        = 36_500 * 24 * 3_600_000
	maxWindowRows      = 1<<31 - 1
)

// budget counts what a script has expanded to so far.
type budget struct {
	terms, operators, comparisons, depth, queryDepth int

	onGrowth func(terms int)
}

func (b *budget) spend(at syntax.Node, terms int) {
	if b.terms += terms; b.terms > maxScriptTerms {
		panic(syntax.Errorf(at, "the code expands to more than %d terms; use fewer columns or calls of user functions", maxScriptTerms))
	}
	if b.onGrowth != nil {
		b.onGrowth(b.terms)
	}
}

func (b *budget) search(at syntax.Node, comparisons int) {
	if b.comparisons += comparisons; b.comparisons > maxComparisons {
		panic(syntax.Errorf(at, "the code is too complex to check; use fewer columns or keys"))
	}
}

func (b *budget) addOperator(at syntax.Node, columns int) {
	if b.operators++; b.operators > maxOperators {
		panic(syntax.Errorf(at, "the code has more than %d sources, windows and sub-queries", maxOperators))
	}
	b.spend(at, columns)
}

// paddingTerms returns the cost of padding a constant to a type, which short code can make large.
func paddingTerms(t value.Type) int {
	if t.Kind == value.Char || t.Kind == value.Binary {
		return t.Length / 256
	}
	return 0
}

func limitColumns(at syntax.Node, count int) {
	if count > maxColumns {
		panic(syntax.Errorf(at, "this list has more than %d columns", maxColumns))
	}
}
