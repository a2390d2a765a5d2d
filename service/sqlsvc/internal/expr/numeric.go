package expr

import (
	"math"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/decimal"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

var numericFunctions = map[string]function{
	"ABS":   define("number or interval", abs, signedArg),
	"FLOOR": define("number, or datetime TO unit", toWhole(math.Floor, decimal.Floor, roundDown), signedArg),
	"CEIL":  define("number, or datetime TO unit", toWhole(math.Ceil, decimal.Ceil, roundUp), signedArg),
	"MOD":   define("integer, integer", mod, numberArg, numberArg),
	"POWER": define("base, exponent", returning(doubleType, binary(power)), doubleArg, doubleArg),
	"EXP":   mathFunction("EXP", math.Exp),
	"LN":    mathFunction("LN", math.Log),
	"LOG10": mathFunction("LOG10", log10),
	"SQRT":  mathFunction("SQRT", math.Sqrt),
}

func abs(args []*Expr) (*Expr, error) {
	t := args[0].Type
	return node(t, args, unary(func(v value.Value) (value.Value, error) {
		if v.Int() < 0 { // a float has its sign in the same bit
			return negate(v, &t)
		}
		return v, nil
	})), nil
}

// toWhole builds FLOOR or CEIL without a unit. An interval is rounded to its leading unit.
func toWhole(float func(float64) float64, exact func(int64, int) (int64, bool), interval rounding) builder {
	return func(args []*Expr) (*Expr, error) {
		t := args[0].Type
		if t.Kind == value.Interval {
			return roundToUnit(args[0], t.From, interval), nil
		}
		return node(t, args, unary(func(v value.Value) (value.Value, error) {
			if t.Kind.IsFloat() {
				return value.OfFloat(float(v.Float())), nil
			}
			n, ok := exact(v.Int(), t.Scale)
			return cast.Exact(n, ok, &t)
		})), nil
	}
}

func mod(args []*Expr) (*Expr, error) {
	t, err := Common(args[0].Type, args[1].Type)
	if err != nil || t.Kind.IsFloat() || t.Scale > 0 {
		return nil, errArguments
	}
	return node(t, args, binary(func(a, b value.Value) (value.Value, error) {
		if b.Int() == 0 {
			return null, errDivisionByZero
		}
		return value.OfInt(a.Int() % b.Int()), nil
	})), nil
}

func power(a, b value.Value) (value.Value, error) {
	base, exponent := a.Float(), b.Float()
	result := math.Pow(base, exponent)
	if math.IsNaN(result) || base == 0 && exponent < 0 {
		return null, value.InvalidArgument.Errorf("POWER(%v, %v) is undefined", base, exponent)
	}
	return cast.Float(result, value.Double)
}

func mathFunction(name string, f func(float64) float64) function {
	return define("number", returning(doubleType, unary(func(v value.Value) (value.Value, error) {
		result := f(v.Float())
		if math.IsNaN(result) || math.IsInf(result, -1) {
			return null, value.InvalidArgument.Errorf("%s(%v) is undefined", name, v.Float())
		}
		return cast.Float(result, value.Double)
	})), doubleArg)
}

// log10 is exact for powers of ten, which math.Log10 is not.
func log10(x float64) float64 {
	result := math.Log10(x)
	if whole := math.Round(result); x > 0 && math.Pow10(int(whole)) == x {
		return whole
	}
	return result
}
