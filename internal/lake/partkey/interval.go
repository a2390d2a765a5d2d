package partkey

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Order says how a condition compares values.
type Order int

// The orders. Null satisfies no comparison as a Number or Time.
const (
	Text Order = iota
	Number
	Time // dates and timestamps, which are bounded by whole days
)

// numberLimit exceeds every number of maxDigits.
const numberLimit = 1e18

// interval is a half-open range of the values of one partition key.
type interval struct {
	key       int
	order     Order
	low, high string // for Text and Time
	from, to  int64  // for Number
}

// Compare returns a bound for a comparison of the partition key at an index with an operand. The
// operator is one of = < <= > >=. Any other includes every partition, and so does an operand that
// is not a plain integer for Number, or in ISO format for Time.
func Compare(key int, order Order, operator, operand string) Bound {
	equal := interval{key: key, order: order, low: operand, high: operand + "\x00"}
	switch order {
	case Number:
		n, err := strconv.ParseInt(operand, 10, 64)
		if err != nil || n >= numberLimit {
			return Bound{}
		}
		equal.from, equal.to = n, n+1
	case Time:
		if ShapeOf(operand) != dateShape {
			return Bound{}
		}
		day := operand[:len(time.DateOnly)]
		equal.low, equal.high = day, day+afterAll
		if operator == "<" || operator == ">" {
			operator += "="
		}
	}
	in := interval{key: key, order: order, high: afterAll, to: numberLimit}
	switch operator {
	case "=":
		in = equal
	case "<":
		in.high, in.to = equal.low, equal.from
	case "<=":
		in.high, in.to = equal.high, equal.to
	case ">":
		in.low, in.from = equal.high, equal.to
	case ">=":
		in.low, in.from = equal.low, equal.from
	default:
		return Bound{}
	}
	return Bound{intervals: []interval{in}}
}

// Prefix returns a bound for the values of a partition key that begin with a text.
func Prefix(key int, prefix string) Bound {
	return Bound{intervals: []interval{{key: key, low: prefix, high: prefix + afterAll}}}
}

func (in *interval) intersect(other interval) {
	in.low, in.high = max(in.low, other.low), min(in.high, other.high)
	in.from, in.to = max(in.from, other.from), min(in.to, other.to)
}

// next returns the least text, starting at value, that may be in the interval.
func (in *interval) next(value string, shapes Shapes) string {
	if in.order == Text {
		return in.nextText(value)
	}
	understood := digitShapes
	if in.order == Time {
		understood = 1 << dateShape
	}
	var next string
	switch shape := ShapeOf(value); {
	case shape == nullShape:
		next = afterAll // digits sort before it
	case !understood.has(shape):
		return value
	case in.order == Time:
		next = in.nextText(value)
	default:
		next = in.nextDigits(value, shapes.With(shape))
	}
	if next != value && shapes&^understood.With(nullShape) != 0 {
		return value + "\x00" // an unusual spelling may be anywhere, so only this value is ruled out
	}
	return next
}

func (in *interval) nextText(value string) string {
	if next := max(value, in.low); next < in.high {
		return next
	}
	return afterAll
}

// nextDigits is next for values that have only digits. Among those of one width, text order is numeric order.
func (in *interval) nextDigits(value string, shapes Shapes) string {
	least := afterAll
	for width, limit := 1, int64(10); width <= int(maxDigits); width, limit = width+1, limit*10 {
		if !shapes.has(Shape(width)) {
			continue
		}
		padded := value + strings.Repeat("0", max(0, width-len(value)))
		n, _ := strconv.ParseInt(padded[:width], 10, 64) // maxDigits always fit
		if width < len(value) {
			n++ // a prefix of value sorts before it
		}
		if n = max(n, in.from); n < min(in.to, limit) {
			least = min(least, fmt.Sprintf("%0*d", width, n))
		}
	}
	return least
}
