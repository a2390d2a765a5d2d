package recordgen

import (
	"errors"
	"strconv"
)

// maxWeight bounds one weight, so that the sum of a template's weights cannot overflow.
const maxWeight = 1_000_000_000

// action is a parsed action whose arguments are being read. It keeps the first fault, and its
// methods return harmless values after one, so that their callers need no error handling.
type action struct {
	*parser
	offset, nameOffset int
	name               string
	usage              string // such as {{int MIN MAX}}
	args               []argument
	depth              int // the number of enclosing blocks
	err                error
}

type argument struct {
	offset int
	text   string
	quoted bool
	weight *argument // of a quoted string
}

func (a *action) fail(offset int, format string, args ...any) {
	if a.err == nil {
		a.err = a.errorAt(offset, format, args...)
	}
}

// more reports whether an argument is left.
func (a *action) more() bool { return len(a.args) > 0 }

// take returns the next argument.
func (a *action) take() argument {
	if !a.more() {
		a.fail(a.offset, "an argument is missing; write %s", a.usage)
		return argument{offset: a.offset}
	}
	arg := a.args[0]
	a.args = a.args[1:]
	return arg
}

// finish returns the first fault. An argument that nothing has taken is one.
func (a *action) finish() error {
	if a.more() {
		a.fail(a.args[0].offset, "too many arguments; write %s", a.usage)
	}
	return a.err
}

// integer takes a whole number from least to most.
func (a *action) integer(least, most int64) int64 { return a.integerOf(a.take(), least, most) }

func (a *action) integerOf(arg argument, least, most int64) int64 {
	v, err := strconv.ParseInt(arg.text, 10, 64)
	switch {
	case arg.quoted || errors.Is(err, strconv.ErrSyntax):
		a.fail(arg.offset, "%.40q is not a whole number; write %s", arg.text, a.usage)
	case err != nil || v < least || v > most:
		a.fail(arg.offset, "%.40s must be from %d to %d in %s", arg.text, least, most, a.usage)
	default:
		return v
	}
	return least
}

// number takes a decimal number from least to most.
func (a *action) number(least, most float64) float64 {
	arg := a.take()
	v, err := strconv.ParseFloat(arg.text, 64)
	if arg.quoted || err != nil || !(v >= least && v <= most) {
		a.fail(arg.offset, "%.40q is not a number from %g to %g; write %s", arg.text, least, most, a.usage)
		return least
	}
	return v
}

// count takes MIN [MAX], a range of lengths or repetitions.
func (a *action) count() (least, most int) {
	least = int(a.integer(0, int64(a.limit)))
	if !a.more() || a.args[0].quoted {
		return least, least
	}
	return least, int(a.integer(int64(least), int64(a.limit)))
}

// quoted takes a string in quotes.
func (a *action) quoted() argument {
	arg := a.take()
	if !arg.quoted {
		a.fail(arg.offset, "%.40q must be in double quotes; write %s", arg.text, a.usage)
	}
	return arg
}

// weights picks an index at random. Each element is the sum of the weights up to its index.
type weights []uint64

func (w weights) add(weight int64) weights {
	if len(w) == 0 {
		return weights{uint64(weight)}
	}
	return append(w, w[len(w)-1]+uint64(weight))
}

func (w weights) pick(s *State) int {
	at := s.below(w[len(w)-1])
	// The search has no branch on the random number, which the processor could not predict.
	first := 0
	for n := len(w); n > 1; n -= n / 2 {
		isAbove := (w[first+n/2-1] - at - 1) >> 63
		first += n / 2 * int(isAbove)
	}
	return first
}
