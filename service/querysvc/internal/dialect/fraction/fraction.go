// Package fraction decides the type of literals such as 1.0, for both engines.
//
// Athena reads such a literal as a double, and Trino as a decimal. Here it is a double, unless its value is only
// compared, cast to a decimal or stored in a decimal column. Then no result shows the literal's type, and it stays a
// decimal, because a double would round both the literal and the decimal that it meets.
//
// The Trino engine does not know the types of expressions, so the decision uses only the syntax tree and the types of
// the columns that the statement writes.
package fraction

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
)

// ErrLosesDigits means that a decimal column would get a rounded literal.
var ErrLosesDigits = errors.New("would lose digits, because it is both stored as a decimal and used as a double; write it as DECIMAL '...'")

// ErrTooComplex means that following the literals would take too much time or memory.
var ErrTooComplex = errors.New("the sub-queries of the statement have too many columns; simplify it")

// Column is a column of the table that a statement writes.
type Column struct {
	Name string
	Type string // in Hive's or Trino's spelling
}

// Resolve returns a replacement for each literal in the statement and its parameters to which Trino's rules would give
// the wrong type or value. If the statement is a query, target has the columns that receive its rows, if any.
// An error is ErrTooComplex or wraps ErrLosesDigits.
func Resolve(statement syntax.Node, parameters []syntax.Expr, target []Column) (map[*syntax.Literal]syntax.Literal, error) {
	replacements := map[*syntax.Literal]syntax.Literal{}
	a := &analysis{parameters: parameters, literals: map[*syntax.Literal]*flow{}, shapes: map[syntax.Node]uint64{}}
	var found []*syntax.Literal
	for _, root := range append([]syntax.Node{statement}, parameters...) {
		syntax.Walk(root, func(n syntax.Node) bool {
			if l, ok := n.(*syntax.Literal); ok && l.Kind == syntax.DecimalLiteral {
				found, a.literals[l] = append(found, l), &flow{}
			}
			return true
		})
	}
	if found == nil {
		return replacements, nil
	}
	if a.statement(statement, target); a.steps > maxSteps {
		return nil, ErrTooComplex
	}
	for _, l := range found {
		uses := a.literals[l].uses
		if uses&resultCompared != 0 && uses&(stored|converted) == 0 { // a filter must not round what is stored
			uses |= visible
		}
		exact, fits := asDecimal(l.Value)
		switch {
		case uses&stored != 0 && uses&visible != 0 && !survivesDouble(l.Value):
			return nil, fmt.Errorf("the number %.100s %w", l.Value, ErrLosesDigits)
		case uses == 0, uses&visible != 0, exact == "", !fits && uses == compared:
			replacements[l] = syntax.Literal{Span: l.Span, Kind: syntax.DoubleLiteral, Value: l.Value + "e0"}
		case exact != l.Value:
			replacements[l] = syntax.Literal{Span: l.Span, Kind: syntax.DecimalLiteral, Value: exact}
		}
	}
	return replacements, nil
}

// split returns the digits before the point without leading zeros, and those after it.
func split(number string) (whole, fraction string) {
	whole, fraction, _ = strings.Cut(strings.TrimLeft(number, "-0"), ".")
	return whole, fraction
}

// survivesDouble reports whether a cast to double and back to decimal keeps the number.
func survivesDouble(number string) bool {
	f, _ := strconv.ParseFloat(number, 64) // infinity has other digits
	whole, fraction := split(number)
	keptWhole, keptFraction := split(strconv.FormatFloat(f, 'f', -1, 64))
	return whole == keptWhole && strings.TrimRight(fraction, "0") == keptFraction
}

// asDecimal returns a decimal literal for the number, or "" if it is too large. fits is false if it had to be rounded.
func asDecimal(number string) (literal string, fits bool) {
	const shortDigits = 18
	whole, fraction := split(number)
	switch digits := len(whole) + len(fraction); {
	case len(whole) > sqltype.MaxDigits:
		return "", false
	case digits > sqltype.MaxDigits:
		scale := sqltype.MaxDigits - len(whole)
		value, _ := new(big.Rat).SetString(number[:len(number)-len(fraction)+scale+1])
		before, after, _ := strings.Cut(value.FloatString(scale), ".")
		return before + "." + strings.TrimRight(after, "0"), len(strings.TrimRight(fraction, "0")) <= scale
	case digits <= shortDigits:
		// The other side of a comparison may be a double. Trino rounds twice when it converts a short decimal, and can
		// miss the nearest double. Zeros make the literal a long decimal, which it rounds once.
		unscaled, _ := strconv.ParseFloat(cmp.Or(whole+fraction, "0"), 64)
		nearest, _ := strconv.ParseFloat(number, 64)
		if unscaled/math.Pow10(len(fraction)) != math.Abs(nearest) {
			return number + strings.Repeat("0", shortDigits+1-digits), true
		}
	}
	return number, true
}
