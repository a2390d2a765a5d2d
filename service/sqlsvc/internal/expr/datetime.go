package expr

import (
	"cmp"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

var datetimeFunctions = map[string]function{
	"STEP":           define("datetime BY interval, or integer BY integer", step, anyArg, signedArg),
	"UNIX_TIMESTAMP": define("timestamp", returning(bigIntType, passThrough), timestampArg),
	"TO_TIMESTAMP":   define("milliseconds", returning(timestampType, unary(toTimestamp)), integerArg),
	"TSDIFF":         define("timestamp, timestamp", returning(bigIntType, integerArithmetic('-', &bigIntType)), timestampArg, timestampArg),
}

func toTimestamp(v value.Value) (value.Value, error) {
	return cast.Exact(v.Int(), true, &timestampType)
}

// floorMod returns the distance from n down to a multiple of the positive size.
func floorMod(n, size int64) int64 {
	if n %= size; n < 0 {
		return n + size
	}
	return n
}

// rounding is roundDown or roundUp. It reports false on overflow.
type rounding func(n, size int64, calendar bool) (int64, bool)

// roundDown returns the multiple of size at or below n. If calendar is set, n is a timestamp and
// size a number of months.
func roundDown(n, size int64, calendar bool) (int64, bool) {
	if calendar {
		month := monthOf(n)
		return startOfMonth(max(month-floorMod(month, size), -maxMonths)), true
	}
	down := n - floorMod(n, size)
	return down, down <= n
}

// roundUp is like roundDown. size is that of one unit.
func roundUp(n, size int64, calendar bool) (int64, bool) {
	if calendar {
		month := monthOf(n - 1)
		return startOfMonth(month - floorMod(month, size) + size), true
	}
	up := n + (size-floorMod(n, size))%size
	return up, up >= n
}

// hasUnit reports whether values of t can be measured in the unit.
func hasUnit(t value.Type, unit value.Unit) bool {
	switch t.Kind {
	case value.Interval:
		return t.IsMonths() == (unit <= value.Month)
	case value.Time:
		return unit > value.Day
	}
	return hasDate(t.Kind) || t.Kind == value.Null
}

var errStep = value.InvalidArgument.Errorf("the step must be greater than zero")

func step(args []*Expr) (*Expr, error) {
	t, by := args[0].Type, args[1].Type
	switch {
	case by.Kind == value.Null:
	case by.Kind == value.Interval && hasUnit(t, by.To):
	case by.Kind.IsExact() && (t.Kind.IsExact() || t.Kind == value.Null):
		var err error
		if t, err = unify(args); err != nil {
			return nil, err
		}
	default:
		return nil, errArguments
	}
	if size := args[1].Value; !size.IsNull() && size.Int() <= 0 {
		return nil, errStep
	}
	calendar := by.IsMonths() && hasDate(t.Kind)
	return node(t, args, binary(func(v, size value.Value) (value.Value, error) {
		if size.Int() <= 0 {
			return null, errStep
		}
		n, ok := roundDown(v.Int(), size.Int(), calendar)
		if t.Kind == value.Date {
			n -= cast.TimeOfDay(n)
		}
		return cast.Exact(n, ok, &t)
	})), nil
}

// CallUnit returns FLOOR(x TO unit), CEIL(x TO unit) or EXTRACT(unit FROM x).
func CallUnit(name string, unit value.Unit, x *Expr) (*Expr, error) {
	if !hasUnit(x.Type, unit) {
		return nil, fmt.Errorf("cannot apply %s to %s; expected a datetime or interval that has the unit %s", name, x.Type, unit)
	}
	var e *Expr
	switch name = cmp.Or(synonyms[name], name); name {
	case "FLOOR":
		e = roundToUnit(x, unit, roundDown)
	case "CEIL":
		e = roundToUnit(x, unit, roundUp)
	case "EXTRACT":
		e = extract(x, unit)
	default:
		return nil, fmt.Errorf("%s does not take a unit", name)
	}
	e.Unit = unit
	return e.finish(name), nil
}

func roundToUnit(x *Expr, unit value.Unit, round rounding) *Expr {
	t, size := x.Type, unit.Size()
	calendar := unit <= value.Month && hasDate(t.Kind)
	return node(t, []*Expr{x}, unary(func(v value.Value) (value.Value, error) {
		n, ok := round(v.Int(), size, calendar)
		if t.Kind == value.Time {
			n = cast.TimeOfDay(n)
		}
		return cast.Exact(n, ok, &t)
	}))
}

func extract(x *Expr, unit value.Unit) *Expr {
	t, size := bigIntType, unit.Size()
	if unit == value.Second {
		t, size = decimalType(5, 3), 1
	}
	var field func(int64) int64
	switch interval := x.Type.Kind == value.Interval; {
	case interval && unit <= x.Type.From: // the leading field has no upper bound
		field = func(n int64) int64 { return n / size }
	case interval:
		field = func(n int64) int64 { return n % (unit - 1).Size() / size }
	case unit == value.Year:
		field = func(ms int64) int64 { return int64(time.UnixMilli(ms).UTC().Year()) }
	case unit == value.Month:
		field = func(ms int64) int64 { return int64(time.UnixMilli(ms).UTC().Month()) }
	case unit == value.Day:
		field = func(ms int64) int64 { return int64(time.UnixMilli(ms).UTC().Day()) }
	default:
		field = func(ms int64) int64 { return floorMod(ms, (unit-1).Size()) / size }
	}
	return node(t, []*Expr{x}, unary(func(v value.Value) (value.Value, error) { return value.OfInt(field(v.Int())), nil }))
}
