package partition

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
)

// Key is a column that has one value for a whole partition or file.
type Key struct {
	Name string // in lower case
	Type string // in DuckDB's SQL
}

// List returns an SQL expression for a list of strings, in which Null becomes NULL. It is a
// single literal, which DuckDB parses far faster than one literal for each value.
func List(values []string) string {
	nullable := make([]*string, len(values))
	for i := range values {
		if values[i] != Null {
			nullable[i] = &values[i]
		}
	}
	text, _ := json.Marshal(nullable) // strings always encode
	return fmt.Sprintf(`from_json(%s, '["VARCHAR"]')`, duckdb.Literal(string(text)))
}

// Prune returns the items whose values can satisfy the conjuncts, in their order. value returns an
// item's text for the key at an index. Conjuncts that use other columns are ignored.
func Prune[T any](ctx context.Context, s *duckdb.Session, keys []Key, conjuncts []duckdb.Conjunct, items []T, value func(item T, key int) string) ([]T, error) {
	conjuncts = applicable(keys, conjuncts)
	if len(conjuncts) == 0 || len(items) == 0 {
		return items, nil
	}
	columns := []string{fmt.Sprintf(`unnest(range(%d)) AS "$item"`, len(items))}
	for k, key := range keys {
		if !slices.ContainsFunc(conjuncts, func(c duckdb.Conjunct) bool { return slices.Contains(c.Columns, key.Name) }) {
			continue
		}
		values := lists.Map(items, func(item T) string { return value(item, k) })
		columns = append(columns, fmt.Sprintf("TRY_CAST(unnest(%s) AS %s) AS %s", List(values), key.Type, duckdb.Identifier(key.Name)))
	}
	var kept []T
	err := withCondition(conjuncts, func(condition string) error {
		kept = nil
		sql := fmt.Sprintf(`SELECT "$item" FROM (SELECT %s) WHERE %s ORDER BY 1`, strings.Join(columns, ", "), condition)
		return s.Run(ctx, duckdb.Relation{SQL: sql}, rowFunc(func(row []string) error {
			i, err := strconv.Atoi(row[0])
			if err != nil || i < 0 || i >= len(items) {
				return fmt.Errorf("pruning returned the unknown item %.20q", row[0])
			}
			kept = append(kept, items[i])
			return nil
		}))
	})
	return kept, err
}

// applicable returns the conjuncts that depend on the keys alone.
func applicable(keys []Key, conjuncts []duckdb.Conjunct) []duckdb.Conjunct {
	isOther := func(name string) bool {
		return !slices.ContainsFunc(keys, func(k Key) bool { return k.Name == name })
	}
	return slices.DeleteFunc(slices.Clone(conjuncts), func(c duckdb.Conjunct) bool {
		return slices.ContainsFunc(c.Columns, isOther)
	})
}

// withCondition calls run with ever weaker conditions until DuckDB can evaluate one. Pruning must
// not fail a query: CAST(day AS INTEGER) may fail for a partition whose rows the query never sees.
// The query applies its conditions again, so keeping too much is safe.
func withCondition(conjuncts []duckdb.Conjunct, run func(condition string) error) (err error) {
	exact, guarded := []string{"true"}, []string{"true"}
	for _, c := range conjuncts {
		exact = append(exact, "("+c.SQL+")")
		guarded = append(guarded, "coalesce(TRY(coalesce("+c.SQL+", false)), true)")
	}
	for _, condition := range slices.Compact([]string{strings.Join(exact, " AND "), strings.Join(guarded, " AND "), "true"}) {
		err = run(condition)
		if e, ok := errors.AsType[*duckdb.Error](err); !ok || e.Kind == duckdb.Exhausted {
			break
		}
	}
	return err
}

// rowFunc is a duckdb.Sink that receives rows of text, with Null for NULL.
type rowFunc func(row []string) error

func (rowFunc) Columns([]duckdb.Column) error { return nil }

func (f rowFunc) Row(values []*string) error {
	row := make([]string, len(values))
	for i, v := range values {
		if row[i] = Null; v != nil {
			row[i] = strings.Clone(*v)
		}
	}
	return f(row)
}
