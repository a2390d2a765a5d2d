package numeric

import (
	"fmt"

	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/library"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
)

func registerRounding(l *library.Library) {
	addFor(l, integers,
		library.Function{Signature: "ceil|ceiling|floor|round(#) #", SQL: "$1"},
		library.Function{Signature: "round(#, integer) #", Build: roundInteger},
		library.Function{Signature: "sign(#) #", SQL: "CAST(sign($1) AS $T)"},
	)
	addFor(l, floats,
		library.Function{Signature: "ceil|ceiling(#) #", SQL: "ceil($1)"},
		library.Function{Signature: "floor(#) #", SQL: "floor($1)"},
		library.Function{Signature: "truncate(#) #", SQL: "trunc($1)"},
		// Adding zero removes the sign of a negative zero, as Trino's round does.
		library.Function{Signature: "round(#) #", SQL: "round($1 + CAST(0 AS $T))"},
		library.Function{Signature: "round(#, integer) #", Build: roundFloat},
		library.Function{Signature: "truncate(#, integer) #", Build: truncateFloat},
		library.Function{Signature: "sign(#) #", SQL: "CASE WHEN $1 = 0 OR isnan($1) THEN $1 ELSE CAST(sign($1) AS $T) END"},
	)
	addFor(l, decimals,
		library.Function{Signature: "ceil|ceiling|floor|round|truncate|sign(#) #", Build: wholeDecimal},
		library.Function{Signature: "round|truncate(#, integer) $1", Build: roundDecimal},
	)
}

// roundDigits returns a template for an integer whose last digits are rounded to zero.
func roundDigits(integer, digits string, truncate bool) string {
	unit := "CAST('1' || repeat('0', least(" + digits + ", 38)) AS HUGEINT)"
	if !truncate {
		integer = "(" + integer + " + sign(" + integer + ") * (" + unit + " // 2))"
	}
	return "CASE WHEN " + digits + " <= 38 THEN " + integer + " // " + unit + " * " + unit + " ELSE " + integer + " * 0 * $2 END"
}

func roundInteger(c *library.Call) (string, error) {
	if places, ok := constant(c.Args[1]); ok && places >= 0 {
		return c.Args[0].SQL, nil
	}
	return c.Expand(library.FailIf("$2 < -18 AND $1 IS NOT NULL", "numerical overflow", cast(roundDigits("$1", "0 - $2", false), c.Result))), nil
}

func roundFloat(c *library.Call) (string, error) {
	// DuckDB 2 rounds the exact binary value, so its own function takes 889.025 down to 889.02.
	const template = `CASE WHEN NOT isfinite($1 * pow(10, $2)) THEN $1 ELSE "/"(round(($1 + 0e0) * pow(10, $2)), pow(10, $2)) END`
	v, err := c.Cast(library.Value{SQL: "(" + c.Expand(template) + ")", Type: sqltype.Of(sqltype.Double)}, c.Result)
	return v.SQL, err
}

// truncateFloat is not in Trino, where 100.0 * a / b is a decimal. It cuts decimal digits, so that 0.29 stays 0.29.
func truncateFloat(c *library.Call) (string, error) {
	v, err := c.Cast(c.Args[0], decimalOf(sqltype.MaxDigits, shortDigits))
	if err == nil {
		v, err = c.Call("truncate", v, c.Args[1])
	}
	if err == nil {
		v, err = c.Cast(v, c.Result)
	}
	return c.Expand("CASE WHEN abs($1) >= 1e20 THEN trunc($1, $2) ELSE ") + v.SQL + " END", err
}

func wholeDecimal(c *library.Call) (string, error) {
	t, name := c.Args[0].Type, c.Name
	switch name {
	case "sign":
		c.Result = decimalOf(1, 0)
	case "truncate":
		c.Result, name = decimalOf(max(1, wholeDigits(t)), 0), "trunc"
	default:
		c.Result = decimalOf(wholeDigits(t)+min(1, t.Scale), 0)
	}
	return c.Expand("CAST(" + name + "($1) AS $T)"), nil
}

func roundDecimal(c *library.Call) (string, error) {
	t, name := c.Args[0].Type, "trunc"
	if c.Name == "round" {
		c.Result, name = decimalOf(t.Precision+1, t.Scale), "round"
	}
	if places, ok := constant(c.Args[1]); ok && places >= 0 {
		return c.Expand("CAST(" + name + "($1, $2) AS $T)"), nil
	}
	return with(c, unscaled(c.Args[0], sqltype.MaxDigits), scaled(roundDigits("@", fmt.Sprint(t.Scale, " - CAST($2 AS BIGINT)"), name == "trunc"), c.Result))
}
