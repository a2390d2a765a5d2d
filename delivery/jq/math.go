package jq

import (
	"math"
	"strconv"
)

func mathBuiltins() map[string]builtin {
	all := map[string]builtin{
		"infinite/0":   func([]filter) filter { return constant(math.Inf(1)) },
		"nan/0":        func([]filter) filter { return constant(math.NaN()) },
		"isinfinite/0": numberTest(func(f float64) bool { return math.IsInf(f, 0) }),
		"isnan/0":      numberTest(math.IsNaN),
		"isnormal/0":   numberTest(func(f float64) bool { return math.Abs(f) >= 0x1p-1022 && !math.IsInf(f, 0) }),
		"fma/3":        numeric(func(x []float64) any { return math.FMA(x[0], x[1], x[2]) }),
		"modf/0":       numeric(func(x []float64) any { whole, part := math.Modf(x[0]); return []any{part, whole} }),
		"frexp/0":      numeric(func(x []float64) any { part, exp := math.Frexp(x[0]); return []any{part, float64(exp)} }),
		"lgamma_r/0":   numeric(func(x []float64) any { v, sign := math.Lgamma(x[0]); return []any{v, float64(sign)} }),
	}
	lgamma := func(x float64) float64 { v, _ := math.Lgamma(x); return v }
	exp10 := func(x float64) float64 { return pow(10, x) }
	for name, f := range map[string]func(float64) float64{
		"floor": math.Floor, "ceil": math.Ceil, "round": math.Round, "trunc": math.Trunc, "rint": math.RoundToEven, "nearbyint": math.RoundToEven,
		"fabs": math.Abs, "sqrt": math.Sqrt, "cbrt": math.Cbrt, "exp": math.Exp, "exp2": math.Exp2, "exp10": exp10, "pow10": exp10, "expm1": math.Expm1,
		"log": math.Log, "log2": math.Log2, "log10": log10, "log1p": math.Log1p, "logb": math.Logb,
		"sin": math.Sin, "cos": math.Cos, "tan": math.Tan, "asin": math.Asin, "acos": math.Acos, "atan": math.Atan,
		"sinh": math.Sinh, "cosh": math.Cosh, "tanh": math.Tanh, "asinh": math.Asinh, "acosh": math.Acosh, "atanh": math.Atanh,
		"erf": math.Erf, "erfc": math.Erfc, "tgamma": math.Gamma, "gamma": lgamma, "lgamma": lgamma, "j0": math.J0, "j1": math.J1, "y0": math.Y0, "y1": math.Y1,
		"significand": func(x float64) float64 { part, _ := math.Frexp(x); return 2 * part },
	} {
		all[name+"/0"] = numeric(func(x []float64) any { return f(x[0]) })
	}
	scale := func(x, exp float64) float64 { return math.Ldexp(x, toInt(exp)) }
	for name, f := range map[string]func(a, b float64) float64{
		"pow": pow, "atan2": math.Atan2, "hypot": math.Hypot, "copysign": math.Copysign, "fdim": math.Dim, "fmod": math.Mod,
		"fmin": ignoringNaN(math.Min), "fmax": ignoringNaN(math.Max), "drem": math.Remainder, "remainder": math.Remainder,
		"nextafter": math.Nextafter, "nexttoward": math.Nextafter, "ldexp": scale, "scalb": scale, "scalbln": scale,
	} {
		all[name+"/2"] = numeric(func(x []float64) any { return f(x[0], x[1]) })
	}
	return all
}

// numeric is a function of its arguments, or of its input if it has none.
func numeric(f func(x []float64) any) builtin {
	return function(func(m *machine, in any, args []any) (any, error) {
		if len(args) == 0 {
			args = []any{in}
		}
		x := make([]float64, len(args))
		for i, arg := range args {
			var ok bool
			if x[i], ok = arg.(float64); !ok {
				return nil, m.mismatch(arg, "number required")
			}
		}
		if len(x) == 2 { // math.Mod loops over the difference of the exponents
			_, a := math.Frexp(x[0])
			_, b := math.Frexp(x[1])
			m.step(max(0, a-b) / 4)
		}
		return f(x), nil
	})
}

func numberTest(test func(float64) bool) builtin {
	return ofInput(func(_ *machine, in any) (any, error) {
		f, ok := in.(float64)
		return ok && test(f), nil
	})
}

func ignoringNaN(f func(a, b float64) float64) func(a, b float64) float64 {
	return func(a, b float64) float64 {
		switch {
		case math.IsNaN(a):
			return b
		case math.IsNaN(b):
			return a
		}
		return f(a, b)
	}
}

// pow and log10 are exact for powers of ten, as in C. Queries round their results to choose a
// partition, and math.Log10(1000) is just below 3.
func pow(x, y float64) float64 {
	if x == 10 && y == math.Trunc(y) && math.Abs(y) <= 308 {
		f, _ := strconv.ParseFloat("1e"+strconv.Itoa(int(y)), 64) // in range; math.Pow10 rounds twice
		return f
	}
	return math.Pow(x, y)
}

func log10(x float64) float64 {
	log := math.Log10(x)
	if whole := math.Round(log); pow(10, whole) == x {
		return whole
	}
	return log
}
