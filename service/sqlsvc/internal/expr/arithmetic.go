package expr

import (
	"math"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/decimal"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

var arithmeticOperators = map[string]function{
	"+": operator(arithmetic('+'), anyArg, anyArg).withOptional(1),
	"-": operator(arithmetic('-'), anyArg, anyArg).withOptional(1),
	"*": operator(arithmetic('*'), signedArg, signedArg),
	"/": operator(arithmetic('/'), signedArg, numberArg),
}

var errDivisionByZero = value.DivisionByZero.Errorf("division by zero")

func arithmetic(op byte) builder {
	return func(args []*Expr) (*Expr, error) {
		if len(args) == 1 {
			return sign(op, args)
		}
		a, b := args[0].Type, args[1].Type
		switch widest := max(a.Kind, b.Kind); {
		case a.Kind == value.Null || b.Kind == value.Null:
			t, _ := Common(a, b) // NULL matches every type
			if widest != value.Null && !signedArg.accepts(widest) && !widest.IsDatetime() {
				return nil, errArguments
			}
			return node(t, args, binary(func(_, _ value.Value) (value.Value, error) { return null, nil })), nil
		case !a.Kind.IsNumeric() || !b.Kind.IsNumeric():
			return temporalArithmetic(op, args)
		case widest.IsFloat():
			t := value.Type{Kind: widest}
			return node(t, args, floatArithmetic(op, widest)), convertAll(args, t)
		case widest == value.Decimal:
			t := decimalResult(op, a, b)
			return node(t, args, decimalArithmetic(op, a.Scale, b.Scale, &t)), nil
		default:
			t := value.Type{Kind: max(widest, value.Integer)}
			return node(t, args, integerArithmetic(op, &t)), nil
		}
	}
}

func sign(op byte, args []*Expr) (*Expr, error) {
	t := args[0].Type
	switch {
	case t.Kind != value.Null && !signedArg.accepts(t.Kind):
		return nil, errArguments
	case op == '+':
		return node(t, args, passThrough), nil
	case t.Kind.IsInteger():
		t.Kind = max(t.Kind, value.Integer)
	}
	return node(t, args, unary(func(v value.Value) (value.Value, error) { return negate(v, &t) })), nil
}

func negate(v value.Value, t *value.Type) (value.Value, error) {
	if t.Kind.IsFloat() {
		return value.OfFloat(-v.Float()), nil
	}
	return cast.Exact(-v.Int(), v.Int() != math.MinInt64, t)
}

func integerArithmetic(op byte, t *value.Type) emitter {
	switch op {
	case '+':
		return binary(func(a, b value.Value) (value.Value, error) {
			n := a.Int() + b.Int()
			return cast.Exact(n, (n > a.Int()) == (b.Int() > 0), t)
		})
	case '-':
		return binary(func(a, b value.Value) (value.Value, error) {
			n := a.Int() - b.Int()
			return cast.Exact(n, (n < a.Int()) == (b.Int() > 0), t)
		})
	case '*':
		return decimalArithmetic(op, 0, 0, t)
	}
	return binary(func(a, b value.Value) (value.Value, error) {
		switch b.Int() {
		case 0:
			return null, errDivisionByZero
		case -1:
			return negate(a, t)
		}
		return value.OfInt(a.Int() / b.Int()), nil
	})
}

func floatArithmetic(op byte, kind value.Kind) emitter {
	switch op {
	case '+':
		return binary(func(a, b value.Value) (value.Value, error) { return cast.Float(a.Float()+b.Float(), kind) })
	case '-':
		return binary(func(a, b value.Value) (value.Value, error) { return cast.Float(a.Float()-b.Float(), kind) })
	case '*':
		return binary(func(a, b value.Value) (value.Value, error) { return cast.Float(a.Float()*b.Float(), kind) })
	}
	return binary(func(a, b value.Value) (value.Value, error) {
		if b.Float() == 0 {
			return null, errDivisionByZero
		}
		return cast.Float(a.Float()/b.Float(), kind)
	})
}

const (
	// derivedDigits caps the precision of a product or quotient, as on AWS, unless an operand has more.
	derivedDigits = 18
	// quotientScale is the least scale of a quotient that the cap does not reduce.
	quotientScale = 6
)

func precisionOf(t value.Type) int { return wholeDigits(t) + t.Scale }

// decimalResult returns the type of an operation on two exact numbers.
func decimalResult(op byte, a, b value.Type) value.Type {
	var whole, scale int
	limit := max(derivedDigits, precisionOf(a))
	switch op {
	case '*':
		whole = wholeDigits(a) + wholeDigits(b)
		scale = max(min(a.Scale+b.Scale, derivedDigits), a.Scale, b.Scale)
		limit = max(limit, precisionOf(b))
	case '/':
		// Under the cap, the dividend's scale comes first, then whole digits, then more scale.
		whole = wholeDigits(a) + b.Scale
		wanted := max(quotientScale, a.Scale+precisionOf(b)+1)
		scale = max(a.Scale, min(wanted, derivedDigits-whole))
		if precisionOf(a) > derivedDigits {
			// Counts and sums rarely need their whole digits, and COUNT(*) / 7.0 must not be
			// rounded to an integer silently. A quotient that does need them is a row error.
			scale = max(scale, quotientScale)
		}
	default:
		scale = max(a.Scale, b.Scale)
		return decimalType(max(wholeDigits(a), wholeDigits(b))+scale+1, scale)
	}
	return decimalType(max(min(whole+scale, limit), scale), scale)
}

func decimalArithmetic(op byte, scaleA, scaleB int, t *value.Type) emitter {
	return binary(func(a, b value.Value) (value.Value, error) {
		var n int64
		var ok bool
		switch {
		case op == '*':
			n, ok = decimal.Mul(a.Int(), b.Int(), scaleA+scaleB-t.Scale)
		case op == '+':
			n, ok = decimal.Add(a.Int(), scaleA, b.Int(), scaleB)
		case op == '-':
			n, ok = decimal.Sub(a.Int(), scaleA, b.Int(), scaleB)
		case b.Int() == 0:
			return null, errDivisionByZero
		default:
			n, ok = decimal.Div(a.Int(), b.Int(), t.Scale-scaleA+scaleB)
		}
		return cast.Exact(n, ok, t)
	})
}
