package cast

import (
	"math"
	"strconv"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/decimal"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// separators holds the character before each field of an interval that is not its first.
var separators = [...]byte{value.Month: '-', value.Hour: ' ', value.Minute: ':', value.Second: ':'}

func parseInterval(s string, from, to value.Unit) (int64, bool) {
	in := scanner{rest: s}
	negative := !in.skip('+') && in.skip('-')
	n := in.number(1, 18, math.MaxInt64/from.Size()-1) * from.Size()
	for unit := from + 1; unit <= to; unit++ {
		in.expect(separators[unit])
		n += in.number(1, 2, (unit-1).Size()/unit.Size()-1) * unit.Size()
	}
	if to == value.Second {
		n += in.fraction()
	}
	if negative {
		n = -n
	}
	return n, in.done()
}

func appendInterval(b []byte, n int64, from, to value.Unit) []byte {
	sign, size := byte('+'), decimal.Abs(n)
	if n < 0 {
		sign = '-'
	}
	b = strconv.AppendUint(append(b, sign), size/uint64(from.Size()), 10)
	for unit := from + 1; unit <= to; unit++ {
		b = appendPair(append(b, separators[unit]), int(size%uint64((unit-1).Size())/uint64(unit.Size())))
	}
	if to == value.Second && size%1000 != 0 {
		b = appendFraction(b, int(size%1000))
	}
	return b
}

// fromInterval converts to a count of the interval's last unit, or to an interval with a coarser
// last unit. Both truncate.
func fromInterval(from, to value.Type) Func {
	switch {
	case to.Kind.IsExact():
		return func(v value.Value) (value.Value, error) {
			n, ok := decimal.Quo(v.Int(), from.To.Size(), to.Scale)
			return Exact(n, ok, &to)
		}
	case to.Kind.IsFloat():
		return func(v value.Value) (value.Value, error) {
			return Float(float64(v.Int())/float64(from.To.Size()), to.Kind)
		}
	case to.Kind == value.Interval && from.IsMonths() == to.IsMonths():
		return func(v value.Value) (value.Value, error) { return value.OfInt(v.Int() - v.Int()%to.To.Size()), nil }
	}
	return nil
}
