package library

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
)

// ErrTooComplex means that compiling a query would take too much time or memory.
var ErrTooComplex = errors.New("the query is too large after its functions are expanded; simplify it, or use a workgroup with the Trino engine")

// Env is the state of one compilation.
type Env struct {
	Library *Library
	Now     time.Time // the start of the query
	// Parsed maps the SQL of each call of json_parse to that of its argument.
	Parsed map[string]string
	// Warnings describes the constructs for which Athena may give another result than this compiler.
	Warnings []string
	// Keys has the lower-case keys that the query finds in any spelling. "" stands for a computed key.
	Keys []string
	// Share is the compiler's part of Shared, or nil.
	Share func(operand, kind string, build func() string) (reference string, ok bool)

	names  int
	spent  int
	tries  int     // the TRY expressions around the one being compiled
	guards []guard // to be checked outside of them

	failures map[string]string // Call.FailsIf by the SQL of a call inside TRY
}

// guard is a condition under which the query must be rejected.
type guard struct{ condition, construct string }

// Spend counts a piece of generated SQL, including one that is discarded, against the limits.
func (e *Env) Spend(bytes int) error {
	const maxPiece, maxTotal, overhead = 4 << 20, 256 << 20, 512
	if e.spent += bytes + overhead; bytes > maxPiece || e.spent > maxTotal {
		return ErrTooComplex
	}
	return nil
}

// Warn adds a text to Warnings, unless it is there already.
func (e *Env) Warn(text string) {
	if !slices.Contains(e.Warnings, text) {
		e.Warnings = append(e.Warnings, text)
	}
}

// Variable returns a new name for a lambda's parameter.
func (e *Env) Variable() string {
	e.names++
	return fmt.Sprintf("runnel_v%d_", e.names)
}

// Each returns the list of the body's values for the elements of a list.
func (e *Env) Each(list string, body func(element string) (string, error)) (string, error) {
	name, first := e.Variable(), len(e.guards)
	sql, err := body(name)
	prefix := "list_transform(" + list + ", lambda " + name + ": "
	for i := first; i < len(e.guards) && err == nil; i++ {
		e.guards[i].condition = "list_contains(" + prefix + "TRY(" + e.guards[i].condition + ")), true)"
		err = e.Spend(len(e.guards[i].condition))
	}
	return prefix + sql + ")", err
}

// Let evaluates each value once, and gives the body variables that hold them.
func (e *Env) Let(values []Value, body func(variables []Value) (string, error)) (string, error) {
	var fields []string
	var bound []int
	for i, v := range values {
		if v.Lambda == nil && v.Constant == nil {
			fields, bound = append(fields, fmt.Sprintf("'a%d': %s", i, v.SQL)), append(bound, i)
		}
	}
	variables := slices.Clone(values)
	if len(bound) == 0 {
		return body(variables)
	}
	element := values[bound[0]].SQL
	if len(bound) > 1 {
		element = "{" + strings.Join(fields, ", ") + "}"
	}
	sql, err := e.Each("["+element+"]", func(name string) (string, error) {
		for _, i := range bound {
			if variables[i] = (Value{SQL: name, Type: values[i].Type}); len(bound) > 1 {
				variables[i].SQL = fmt.Sprintf("%s['a%d']", name, i)
			}
		}
		return body(variables)
	})
	return sql + "[1]", err
}

// Shared returns a column with the value of build, which calls with the same operand and kind use together.
// ok is false if the call must compute the value itself. The column is computed for every row, outside TRY.
func (e *Env) Shared(operand, kind string, build func() string) (column string, ok bool) {
	if e.Share == nil {
		return "", false
	}
	defer func(tries int) { e.tries = tries }(e.tries)
	e.tries = 0
	return e.Share(operand, kind, build)
}

// RejectIf returns sql, but makes the query fail as unsupported for rows that meet the condition.
// TRY does not hide that failure. The condition may use only the variables of Each and Let.
func (e *Env) RejectIf(condition, construct, sql string) string {
	if e.tries > 0 {
		e.guards = append(e.guards, guard{condition, construct})
		return sql
	}
	return FailIf(condition, (&UnsupportedError{construct}).Error(), sql)
}

// InTry reports whether the expression being compiled is inside TRY or try_cast.
func (e *Env) InTry() bool { return e.tries > 0 }

// Try compiles body so that it is NULL where Trino would fail. DuckDB's TRY accepts no volatile
// function, aggregate or sub-query, so the caller must first bind those with Let.
func (e *Env) Try(body func() (Value, error)) (Value, error) {
	first := len(e.guards)
	e.tries++
	v, err := body()
	e.tries--
	if fails := e.failures[v.SQL]; fails != "" {
		v.SQL = "CASE WHEN " + fails + " THEN NULL ELSE " + v.SQL + " END"
	}
	guards := slices.Clone(e.guards[first:])
	e.guards, v.SQL = e.guards[:first], "TRY("+v.SQL+")"
	for i := 0; i < len(guards) && err == nil; i++ {
		v.SQL = e.RejectIf("TRY("+guards[i].condition+")", guards[i].construct, v.SQL)
		err = e.Spend(len(v.SQL))
	}
	return v, err
}

// FailureMark surrounds the message of FailIf in DuckDB's error.
const FailureMark = "<runnel>"

// FailIf returns sql, but fails with the message for rows that meet the condition. TRY hides the failure.
// It is an invalid cast, because DuckDB's error function is volatile and cannot be used in TRY.
func FailIf(condition, message, sql string) string {
	check := "CAST(CASE WHEN " + condition + " THEN " + Quote(FailureMark+message+FailureMark) + " END AS BOOLEAN)"
	if strings.HasPrefix(sql, "CAST(NULL AS ") {
		// DuckDB 2.0 can skip a CASE whose results are all constants, so the result must depend on the check.
		return "coalesce(cast_to_type(CAST(" + check + " AS VARCHAR), " + sql + "), " + sql + ")"
	}
	return "(CASE WHEN " + check + " THEN NULL ELSE " + sql + " END)"
}

// Quote returns a constant expression for a string.
func Quote(s string) string {
	quoted := "'" + strings.ReplaceAll(s, "'", "''") + "'"
	if strings.ContainsRune(s, 0) {
		return "concat(" + strings.ReplaceAll(quoted, "\x00", "', chr(0), '") + ")"
	}
	return quoted
}

// Null returns the NULL of a type.
func Null(t *sqltype.Type) string { return "CAST(NULL AS " + t.DuckDB() + ")" }

// DoubleText returns DuckDB's text of a double, repeating the operand. DuckDB 1.5 casts 2^81, 2^91 and 2^807
// to the text of other numbers.
func DoubleText(sql string) string {
	return fmt.Sprintf("(CASE WHEN abs(%s) > 2e24 AND isfinite(%[1]s) THEN replace(to_json(%[1]s), 'e', 'e+') ELSE CAST(%[1]s AS VARCHAR) END)", sql)
}
