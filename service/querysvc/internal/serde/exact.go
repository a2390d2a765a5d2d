package serde

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/hive"
)

// These expressions accept what the crawler takes for a number, and what its type keeps unchanged. DuckDB's
// casts would also round fractions, and read codes such as 007 or 0x1F. Their first branches spare usual
// values the regular expressions.
const (
	exactIntegerSQL = `CASE WHEN CAST(TRY_CAST(%[1]s AS %[2]s) AS VARCHAR) = %[1]s THEN TRY_CAST(%[1]s AS %[2]s)` +
		` WHEN regexp_matches(%[1]s, '^ *-?(0|[1-9]\d*|(0|[1-9]\d{0,14})\.0*) *$') THEN TRY_CAST(%[1]s AS %[2]s) END`

	// This is hive.FitsDouble. The second argument is the double, and the third the significant digits of the text.
	exactDoubleSQL = `CASE WHEN strlen(%[1]s) <= 15 AND (%[1]s >= '1' AND %[1]s < ':' OR prefix(%[1]s, '0.') OR %[1]s >= '-1' AND %[1]s < '-:')` +
		` AND NOT contains(%[1]s, '_') AND isfinite(%[2]s) AND %[2]s <> 0 THEN %[2]s` +
		` WHEN CAST(%[2]s AS VARCHAR) = %[1]s OR %[1]s = '0' OR trim(%[1]s) IN ('NaN', 'Infinity', '-Infinity') THEN %[2]s` +
		` WHEN regexp_matches(%[1]s, '^ *-?(0|[1-9]\d*) *$') THEN CASE WHEN abs(TRY_CAST(%[1]s AS HUGEINT)) <= 9007199254740992 THEN %[2]s END` +
		` WHEN regexp_matches(%[1]s, '^ *-?((0|[1-9]\d*)(\.\d*)?|\.\d+)([eE][-+]?\d+)? *$') AND isfinite(%[2]s) AND %[3]s IN (%[4]s, %[5]s) THEN %[2]s END`

	// This converts the text of a float or decimal that is a whole number.
	wholeNumberSQL = `CASE WHEN TRY_CAST(%[1]s AS DOUBLE) = TRY_CAST(%[1]s AS %[2]s) AND NOT regexp_matches(%[1]s, '\.\d*[1-9]\d*$') THEN TRY_CAST(%[1]s AS %[2]s) END`

	exactBooleanSQL = `CASE WHEN %[1]s = 'true' THEN true WHEN %[1]s = 'false' THEN false` +
		` WHEN lower(trim(%[1]s)) IN ('true', 'false') THEN lower(trim(%[1]s)) = 'true' END`
)

// guessed reports whether a crawler chose the type of the column that is being converted.
func (b *builder) guessed() bool { return b.Crawled || slices.Contains(b.addedByCrawler, b.column) }

// exactly returns an expression that converts the text v to a type that a crawler guessed, and that is NULL if
// the type would change the value. It returns "" for other columns, and for types that a crawler never gives text.
func (b *builder) exactly(t *hive.Type, v string) string {
	switch {
	case !b.guessed():
	case t.Kind == hive.BigInt, t.Kind == hive.Decimal && t.Scale == 0:
		return fmt.Sprintf(exactIntegerSQL, v, TypeSQL(t))
	case t.Kind == hive.Boolean:
		return fmt.Sprintf(exactBooleanSQL, v)
	case t.Kind == hive.Double:
		digits := func(number string) string { return `trim(regexp_replace(` + number + `, '[eE].*|\D', '', 'g'), '0')` }
		double := "TRY_CAST(" + v + " AS DOUBLE)"
		rounded := fmt.Sprintf("printf('%%.*e', least(greatest(strlen(%s), 1), CASE WHEN %s ILIKE '%%e%%' THEN 100 ELSE 17 END) - 1, %s)", digits(v), v, double)
		return fmt.Sprintf(exactDoubleSQL, v, double, digits(v), digits("CAST("+double+" AS VARCHAR)"), digits(rounded))
	}
	return ""
}
