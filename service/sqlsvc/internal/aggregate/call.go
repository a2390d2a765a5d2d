// Package aggregate defines the aggregate and analytic functions of streaming SQL: their result
// types, and accumulators for groups and for sliding windows.
package aggregate

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Func is an aggregate or analytic function.
type Func uint8

// The functions. Plan fingerprints may include these numbers, so new ones go at the end.
const (
	Count Func = iota
	Sum
	Avg
	Min
	Max
	VarPop
	VarSamp
	StddevPop
	StddevSamp
	Any
	Every
	FirstValue
	LastValue
	NthValue
	Lag
	ExpAvg
)

var funcNames = [...]string{
	"COUNT", "SUM", "AVG", "MIN", "MAX", "VAR_POP", "VAR_SAMP", "STDDEV_POP", "STDDEV_SAMP",
	"ANY", "EVERY", "FIRST_VALUE", "LAST_VALUE", "NTH_VALUE", "LAG", "EXP_AVG",
}

var aliases = map[string]Func{"STDDEV": StddevSamp, "STD_DEV": StddevSamp, "VARIANCE": VarSamp, "SOME": Any}

func (f Func) String() string { return funcNames[f] }

// Lookup returns the function with the given upper-case name.
func Lookup(name string) (Func, bool) {
	if i := slices.Index(funcNames[:], name); i >= 0 {
		return Func(i), true
	}
	f, ok := aliases[name]
	return f, ok
}

// NeedsOver reports whether f is only valid with an OVER clause.
func (f Func) NeedsOver() bool { return f == NthValue || f == Lag || f == ExpAvg }

// positional reports whether f returns the value of one row, chosen by its position.
func (f Func) positional() bool { return f >= FirstValue && f <= Lag }

// Call is a function with its constant parameters.
type Call struct {
	Func        Func
	Arg         value.Type // the type of the first argument; anything for COUNT(*)
	Distinct    bool
	IgnoreNulls bool
	FromLast    bool
	N           int64 // NTH_VALUE's position, LAG's offset, or EXP_AVG's half-life in milliseconds
}

// ResultType returns the type of the call's result, or says why the call is invalid.
func (c Call) ResultType() (value.Type, error) {
	if err := c.checkParameters(); err != nil {
		return value.Type{}, err
	}
	kind := c.Arg.Kind
	switch {
	case c.Func == Count:
		return value.Type{Kind: value.BigInt}, nil
	case c.Func.positional():
		return c.Arg, nil
	case c.Func == Min, c.Func == Max:
		if kind == value.Record {
			return value.Type{}, fmt.Errorf("%s cannot compare records; name one field", c.Func)
		}
		return c.Arg, nil
	case c.Func == Any, c.Func == Every:
		if kind != value.Boolean && kind != value.Null {
			return value.Type{}, fmt.Errorf("%s needs a BOOLEAN argument, not %s", c.Func, c.Arg)
		}
		return value.Type{Kind: value.Boolean}, nil
	case !kind.IsNumeric() && kind != value.Null:
		return value.Type{}, fmt.Errorf("%s needs a numeric argument, not %s", c.Func, c.Arg)
	case c.Func == Avg:
		return c.Arg, nil
	case c.Func == Sum && kind.IsInteger():
		return value.Type{Kind: value.BigInt}, nil
	case c.Func == Sum && kind == value.Decimal:
		return value.Type{Kind: value.Decimal, Precision: value.MaxPrecision, Scale: c.Arg.Scale}, nil
	}
	return value.Type{Kind: value.Double}, nil
}

func (c Call) checkParameters() error {
	switch {
	case c.Distinct && (c.Func.positional() || c.Func == ExpAvg):
		return fmt.Errorf("%s does not take DISTINCT", c.Func)
	case c.IgnoreNulls && !c.Func.positional():
		return fmt.Errorf("%s does not take IGNORE NULLS; it always skips them", c.Func)
	case c.FromLast && c.Func != NthValue:
		return fmt.Errorf("%s does not take FROM LAST", c.Func)
	case c.Func == NthValue && c.N < 1:
		return fmt.Errorf("the position of NTH_VALUE must be at least 1, not %d", c.N)
	case c.Func == Lag && c.N < 0:
		return fmt.Errorf("the offset of LAG must be at least 0, not %d", c.N)
	case c.Func == ExpAvg && c.N < 1:
		return fmt.Errorf("the interval of EXP_AVG must be positive, not %d ms", c.N)
	}
	return nil
}
