package expr

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/decimal"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// temporalArithmetic builds +, -, * or / on datetimes and intervals.
func temporalArithmetic(op byte, args []*Expr) (*Expr, error) {
	if op == '+' && args[1].Type.Kind.IsDatetime() || op == '*' && args[1].Type.Kind == value.Interval {
		slices.Reverse(args)
	}
	a, b := args[0].Type, args[1].Type
	switch additive := op == '+' || op == '-'; {
	case !additive && a.Kind == value.Interval && b.Kind.IsNumeric():
		return node(a, args, scaleInterval(op, a, b)), nil
	case additive && a.Kind == value.Interval && b.Kind == value.Interval && a.IsMonths() == b.IsMonths():
		t, err := Common(a, b)
		return node(t, args, integerArithmetic(op, &t)), err
	case additive && b.Kind == value.Interval && (hasDate(a.Kind) || a.Kind == value.Time && !b.IsMonths()):
		if a.Kind == value.Date && b.To > value.Day {
			a = timestampType
		}
		return node(a, args, shiftDatetime(op, a, b.IsMonths())), nil
	case op == '-' && a.Kind.IsDatetime() && b.Kind.IsDatetime():
		return nil, errors.New("the difference of two datetimes needs a unit, as in (a - b) SECOND; or use TSDIFF(a, b)")
	}
	return nil, errArguments
}

// scaleInterval multiplies or divides an interval. Division truncates, so that
// FLOOR((ROWTIME - start) SECOND / 20 TO SECOND) changes exactly every 20 seconds.
func scaleInterval(op byte, t, factor value.Type) emitter {
	return binary(func(a, b value.Value) (value.Value, error) {
		var n int64
		var ok bool
		switch {
		case op == '/' && b.Int() == 0:
			return null, errDivisionByZero
		case op == '/' && factor.Kind.IsFloat():
			n, ok = decimal.FromFloat(math.Trunc(float64(a.Int())/b.Float()), 64, 0)
		case op == '/':
			n, ok = decimal.Quo(a.Int(), b.Int(), factor.Scale)
		case factor.Kind.IsFloat():
			n, ok = decimal.FromFloat(float64(a.Int())*b.Float(), 64, 0)
		default:
			n, ok = decimal.Mul(a.Int(), b.Int(), factor.Scale)
		}
		return cast.Exact(n, ok, &t)
	})
}

// maxMonths exceeds the distance between any two dates.
const maxMonths = 12 * 10_000

func shiftDatetime(op byte, t value.Type, months bool) emitter {
	if t.Kind == value.Timestamp && !months {
		return integerArithmetic(op, &t)
	}
	direction, day := int64(1), value.Day.Size()
	if op == '-' {
		direction = -1
	}
	return binary(func(a, b value.Value) (value.Value, error) {
		switch n := b.Int(); {
		case months:
			return cast.Exact(addMonths(a.Int(), direction*(n%maxMonths)), decimal.Abs(n) < maxMonths, &t)
		case t.Kind == value.Time:
			return value.OfInt(cast.TimeOfDay(a.Int() + direction*(n%day))), nil
		default:
			// A sum that wraps around is far outside the range of dates, so Exact rejects it.
			return cast.Exact(a.Int()+direction*(n-n%day), true, &t)
		}
	})
}

// monthOf returns the number of the timestamp's month, counted from January 1970.
func monthOf(ms int64) int64 {
	year, month, _ := time.UnixMilli(ms).UTC().Date()
	return int64(year-1970)*12 + int64(month-1)
}

func startOfMonth(month int64) int64 {
	return time.Date(1970, time.Month(month+1), 1, 0, 0, 0, 0, time.UTC).UnixMilli()
}

// addMonths keeps the time and the day, or takes the last day of a month that is too short.
func addMonths(ms, n int64) int64 {
	month := monthOf(ms)
	lastDay := startOfMonth(month+n+1) - value.Day.Size()
	return min(startOfMonth(month+n)+ms-startOfMonth(month), lastDay+cast.TimeOfDay(ms))
}

// monthsBetween returns the whole months from b to a.
func monthsBetween(a, b int64) int64 {
	if a < b {
		return -monthsBetween(b, a)
	}
	n := monthOf(a) - monthOf(b)
	if addMonths(b, n) > a {
		n--
	}
	return n
}

// TimeDiff returns (a - b) followed by the qualifier of the interval type t.
func TimeDiff(a, b *Expr, t value.Type) (*Expr, error) {
	common, err := Common(a.Type, b.Type)
	if err != nil || common.Kind != value.Null && !common.Kind.IsDatetime() {
		return nil, fmt.Errorf("cannot subtract %s from %s to get an %s; expected two datetimes", b.Type, a.Type, t)
	}
	emit := integerArithmetic('-', &t)
	if t.IsMonths() {
		emit = binary(func(a, b value.Value) (value.Value, error) { return value.OfInt(monthsBetween(a.Int(), b.Int())), nil })
	}
	return node(t, []*Expr{a, b}, emit).finish(OpTimeDiff), nil
}
