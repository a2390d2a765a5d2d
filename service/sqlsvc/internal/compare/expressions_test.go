//go:build integration

package compare

import (
	"fmt"
	"math/rand/v2"
)

// A fragment is the same piece of SQL in both dialects.
type fragment struct{ runnel, postgres string }

// each formats one template for each dialect. Arguments may be fragments and numbers.
func each(runnel, postgres string, args ...any) fragment {
	ours, theirs := make([]any, len(args)), make([]any, len(args))
	for i, arg := range args {
		switch arg := arg.(type) {
		case fragment:
			ours[i], theirs[i] = arg.runnel, arg.postgres
		case number:
			ours[i], theirs[i] = arg.runnel, arg.postgres
		default:
			ours[i], theirs[i] = arg, arg
		}
	}
	return fragment{fmt.Sprintf(runnel, ours...), fmt.Sprintf(postgres, theirs...)}
}

// both formats a template that the dialects share.
func both(template string, args ...any) fragment { return each(template, template, args...) }

// list returns n fragments separated by commas.
func list(n int, next func() fragment) fragment {
	f := next()
	for range n - 1 {
		f = both("%s, %s", f, next())
	}
	return f
}

// A number is an exact numeric expression, with upper bounds on its digits before and after the point.
type number struct {
	fragment
	whole, scale int
}

// A generator writes random SQL. Its nested expressions never fail, because SQL does not define
// which operands are evaluated; the queries of failing cover errors.
type generator struct {
	*rand.Rand
	aliases []string // of the streams in scope
}

func oneOf[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) column(names ...string) fragment {
	return both("%s.%s", oneOf(g, g.aliases...), oneOf(g, names...))
}

func (g *generator) scalar(depth int) fragment {
	return oneOf(g, g.exact, g.exact, g.double, g.text, g.timestamp, g.boolean)(depth)
}

func (g *generator) exact(depth int) fragment { return oneOf(g, g.integer, g.decimal)(depth).fragment }

// conditional returns an expression whose value is a, b or NULL.
func (g *generator) conditional(depth int, a, b fragment) fragment {
	switch g.IntN(4) {
	case 0:
		return both("COALESCE(%s, %s)", a, b)
	case 1:
		return both("NULLIF(%s, %s)", a, b)
	case 2:
		return both("CASE %s WHEN 0 THEN %s WHEN 1 THEN %s END", g.column("K"), a, b)
	}
	return both("CASE WHEN %s THEN %s ELSE %s END", g.boolean(depth-1), a, b)
}

// arithmetic applies an operator that integers and decimals share, unless the result could overflow.
func (g *generator) arithmetic(depth int, a, b number) number {
	whole, scale := max(a.whole, b.whole), max(a.scale, b.scale)
	n := oneOf(g,
		number{both("(%s + %s)", a, b), whole + 1, scale},
		number{both("(%s - %s * 2 - 1)", a, b), whole + 1, scale},
		number{both("(%s * %s)", a, b), a.whole + b.whole, a.scale + b.scale},
		number{both("%s(%s)", oneOf(g, "ABS", " -"), a), a.whole, a.scale},
		number{g.conditional(depth, a.fragment, b.fragment), whole, scale})
	if n.whole > 8 || n.scale > 7 {
		return a
	}
	return n
}

func (g *generator) integer(depth int) number {
	if depth <= 0 {
		return oneOf(g, number{g.column("K"), 1, 0}, number{g.column("I"), 3, 0}, number{g.column("N"), 5, 0},
			number{both("%d", g.IntN(19)-9), 1, 0})
	}
	a, b := g.integer(depth-1), g.integer(g.IntN(depth))
	switch g.IntN(9) {
	case 0, 1:
		return number{both(oneOf(g, "(%s / NULLIF(%s, 0))", "MOD(%s, NULLIF(%s, 0))"), a, b), a.whole, 0}
	case 2:
		d := g.decimal(depth - 1)
		return number{both("CAST(%s AS BIGINT)", d), d.whole, 0}
	case 3:
		s := g.text(depth - 1)
		return number{oneOf(g, both("CHAR_LENGTH(%s)", s), both("POSITION(%s IN %s)", g.text(0), s)), 3, 0}
	case 4:
		unit := oneOf(g, "YEAR", "MONTH", "DAY", "HOUR", "MINUTE")
		return number{each("EXTRACT(%s FROM %s)", "EXTRACT(%s FROM %s)::bigint", unit, g.timestamp(depth-1)), 4, 0}
	}
	return g.arithmetic(depth, a, b)
}

func (g *generator) decimal(depth int) number {
	if depth <= 0 {
		return oneOf(g, number{g.column("PRICE"), 3, 2}, number{g.column("RATE"), 1, 3},
			number{both("%d.%d", g.IntN(19)-9, g.IntN(10)), 1, 1})
	}
	a, b := g.decimal(depth-1), oneOf(g, g.decimal, g.integer)(g.IntN(depth))
	switch g.IntN(7) {
	case 0:
		scale := g.IntN(5)
		return number{both("CAST(%s AS DECIMAL(%d,%d))", a, a.whole+1+scale, scale), a.whole, scale}
	case 1:
		return number{both("%s(%s)", oneOf(g, "FLOOR", "CEIL"), a), a.whole, a.scale}
	case 2:
		// The scale of a quotient is max(6, s1 + p2 + 1). PostgreSQL's is larger.
		return number{each("(%s / NULLIF(%s, 0))", "round(%s / NULLIF(%s, 0), 7)", g.column("PRICE"), g.column("RATE")), 6, 7}
	}
	return g.arithmetic(depth, a, b)
}

// double uses only operations that IEEE 754 defines exactly, so that comparisons agree.
func (g *generator) double(depth int) fragment {
	if depth <= 0 {
		return g.column("X")
	}
	a, b := g.double(depth-1), oneOf(g, g.double, g.exact)(g.IntN(depth))
	return oneOf(g,
		both("(%s %s %s)", a, oneOf(g, "+", "-", "*"), b),
		both("(%s / NULLIF(%s, 0))", a, b),
		both(oneOf(g, "SQRT(ABS(%s))", "FLOOR(%s)", "CEIL(%s)"), a),
		both("CAST(%s AS DOUBLE PRECISION)", b),
		g.conditional(depth, a, b))
}

func (g *generator) text(depth int) fragment {
	if depth <= 0 {
		return oneOf(g, g.column("W"), g.column("TAG"), both("'%s'", g.word(3)))
	}
	a, b := g.text(depth-1), g.text(g.IntN(depth))
	return oneOf(g,
		both("(%s || %s)", a, b),
		both("%s(%s)", oneOf(g, "UPPER", "LOWER"), a),
		both("SUBSTRING(%s FROM %s FOR %d)", a, g.column("K"), g.IntN(5)),
		both("SUBSTRING(%s, %d)", a, g.IntN(8)-2),
		both("TRIM(%s '%s' FROM %s)", oneOf(g, "LEADING", "TRAILING", "BOTH"), oneOf(g, "a", " ", "語"), a),
		both("OVERLAY(%s PLACING %s FROM %d FOR %d)", a, b, 1+g.IntN(5), g.IntN(4)),
		both("CAST(%s AS VARCHAR(%d))", a, 1+g.IntN(4)),
		both("CAST(%s AS VARCHAR(20))", oneOf(g, g.integer(depth-1).fragment, g.column("PRICE", "RATE"))),
		each("TIMESTAMP_TO_CHAR('yyyy/MM/dd EEE hh:mm:ss.SSS a DDD', %s)", "to_char(%s, 'YYYY/MM/DD Dy HH12:MI:SS.MS AM DDD')", g.timestamp(0)),
		g.conditional(depth, a, b))
}

// word returns at most n characters. Only the ASCII ones have a case, as in PostgreSQL's C locale.
func (g *generator) word(n int) (s string) {
	for range g.IntN(n + 1) {
		s += oneOf(g, "a", "a", "b", "B", " ", "%", ".", "語")
	}
	return s
}

func (g *generator) timestamp(depth int) fragment {
	if depth <= 0 {
		return g.column("SEEN", "ROWTIME")
	}
	t := g.timestamp(depth - 1)
	unit := oneOf(g, "SECOND", "MINUTE", "HOUR", "DAY")
	anyUnit := oneOf(g, unit, unit, "MONTH", "YEAR")
	return oneOf(g,
		both("(%s %s INTERVAL '%d' %s)", t, oneOf(g, "+", "-"), g.IntN(40), anyUnit),
		both("(%s + INTERVAL '7' %s * %s)", t, unit, g.column("K")),
		each("FLOOR(%s TO %s)", "date_trunc('%[2]s', %[1]s)", t, anyUnit),
		each("CEIL(%s TO %s)", "(date_trunc('%[2]s', %[1]s - INTERVAL '1 ms') + INTERVAL '1 %[2]s')", t, anyUnit),
		step(t, fmt.Sprintf("INTERVAL '%d' %s", 1+g.IntN(20), unit)),
		both("CAST(CAST(%s AS DATE) AS TIMESTAMP)", t),
		g.conditional(depth, t, g.timestamp(0)))
}

func step(t fragment, interval string) fragment {
	return each("STEP(%s BY %s)", "step(%s, %s)", t, interval)
}

func (g *generator) boolean(depth int) fragment {
	if depth <= 0 {
		return oneOf(g, g.column("OK"), both("(%s > 0)", g.column("I", "PRICE", "X")))
	}
	operand := oneOf(g, g.exact, g.exact, g.double, g.text, g.timestamp)
	not := oneOf(g, "", "NOT ")
	switch g.IntN(9) {
	case 0, 1: // without inner parentheses, to compare precedence
		return both("(%s%s %s %s %s %s)", not, g.boolean(depth-1), oneOf(g, "AND", "OR"), g.boolean(depth-1), oneOf(g, "AND", "OR"), g.boolean(0))
	case 2:
		return both("(%s IS %s%s)", g.boolean(depth-1), not, oneOf(g, "NULL", "TRUE", "FALSE", "UNKNOWN"))
	case 3:
		return both("(%s %sBETWEEN %s AND %s)", operand(depth-1), not, operand(0), operand(0))
	case 4:
		return both("(%s %sIN (%s, %s))", operand(depth-1), not, operand(0), operand(0))
	case 5:
		pattern := func() string { return oneOf(g, "%", "%", "_", "a", ".", "!%", "語", "(a|b)+", "[aB]*") }
		return both("(%s %s%s '%s' ESCAPE '!')", g.text(depth-1), not, oneOf(g, "LIKE", "SIMILAR TO"), pattern()+pattern()+pattern())
	}
	return both("(%s %s %s)", operand(depth-1), oneOf(g, "=", "<>", "<", "<=", ">", ">=", "IS "+not+"DISTINCT FROM"), operand(depth-1))
}
