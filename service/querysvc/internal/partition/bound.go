package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/partkey"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
)

// maxOperands limits the constants in a bound, because a scan compares each row with all of them.
const maxOperands = 1000

// orders lists the types whose comparisons a partkey.Bound can follow.
var orders = map[string]partkey.Order{
	"VARCHAR": partkey.Text,
	"TINYINT": partkey.Number, "SMALLINT": partkey.Number, "INTEGER": partkey.Number, "BIGINT": partkey.Number,
	"DATE": partkey.Time, "TIMESTAMP": partkey.Time, "TIMESTAMP WITH TIME ZONE": partkey.Time,
}

// operand is a constant that DuckDB has evaluated.
type operand struct{ kind, text string }

// Bound returns a bound that includes every partition that satisfies the conjuncts, so that the
// catalog need not read the others. It uses only comparisons of a key with constants.
func Bound(ctx context.Context, s *duckdb.Session, keys []Key, conjuncts []duckdb.Conjunct) (bound partkey.Bound, err error) {
	var comparisons []duckdb.Conjunct
	var expressions []string
	for _, c := range applicable(keys, conjuncts) {
		// A collation changes the order of text, and a constant's type does not show it.
		if c.Op != "" && len(expressions)+len(c.Values) <= maxOperands && !strings.Contains(c.SQL, "COLLATE") {
			comparisons, expressions = append(comparisons, c), append(expressions, c.Values...)
		}
	}
	operands, err := evaluate(ctx, s, expressions)
	if err != nil || len(operands) != len(expressions) {
		return bound, err
	}
	for _, c := range comparisons {
		key := slices.IndexFunc(keys, func(k Key) bool { return k.Name == c.Columns[0] })
		own := operands[:len(c.Values)]
		operands = operands[len(own):]
		if order, ok := orderOf(keys[key], c.AsDate, own); ok {
			each := lists.Map(own, func(o operand) partkey.Bound { return partkey.Compare(key, order, c.Op, o.text) })
			bound = partkey.And(bound, partkey.Or(each...))
		}
	}
	return bound, nil
}

// evaluate returns nothing if DuckDB rejects an expression, because pruning must not fail a query.
func evaluate(ctx context.Context, s *duckdb.Session, expressions []string) (operands []operand, err error) {
	const maxTextRunes = 1024
	if len(expressions) == 0 {
		return nil, nil
	}
	items := lists.Map(expressions, func(e string) string {
		return fmt.Sprintf("typeof(%s), left(CAST((%[1]s) AS VARCHAR), %d)", e, maxTextRunes)
	})
	err = s.EachRow(ctx, duckdb.Relation{SQL: "SELECT " + strings.Join(items, ", ")}, func(row []*string) error {
		for pair := range slices.Chunk(row, 2) {
			var o operand // of no known kind if it is NULL or may have been cut
			if len(pair) == 2 && pair[0] != nil && pair[1] != nil && len(*pair[1]) < maxTextRunes {
				o = operand{strings.Clone(*pair[0]), strings.Clone(*pair[1])}
			}
			if orders[o.kind] == partkey.Time {
				o.text = strings.TrimSuffix(o.text, "+00")
			}
			operands = append(operands, o)
		}
		return nil
	})
	if e, ok := errors.AsType[*duckdb.Error](err); ok && e.Kind != duckdb.Exhausted {
		return nil, nil
	}
	return operands, err
}

// orderOf returns the order in which DuckDB compares a key with operands. It casts text to the type
// of the other side.
func orderOf(key Key, asDate bool, operands []operand) (partkey.Order, bool) {
	order, ok := orders[key.Type]
	if asDate {
		order, ok = partkey.Time, ok && order != partkey.Number
	}
	for _, o := range operands {
		other, known := orders[o.kind]
		if order == partkey.Text {
			order = other
		}
		ok = ok && known && (other == order || other == partkey.Text)
	}
	return order, ok
}
