package aggregate

import (
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

type timedValue struct {
	timeMs int64
	value.Value
}

// TestAgainstDefinitions compares every function with its definition in rational arithmetic, on
// values that cancel and overflow.
func TestAgainstDefinitions(t *testing.T) {
	variants := []Call{{N: 1}, {N: 3}, {Distinct: true}, {N: 2, IgnoreNulls: true}, {N: 2, FromLast: true}, {IgnoreNulls: true}}
	types := []value.Type{{Kind: value.BigInt}, {Kind: value.Double}, {Kind: value.Decimal, Precision: 19, Scale: 2}, {Kind: value.Boolean}}
	random := rand.New(rand.NewPCG(3, 3))
	for f := range funcNames {
		for _, c := range variants {
			c.Func = Func(f)
			for _, c.Arg = range types {
				if _, err := c.ResultType(); err == nil {
					checkCall(t, random, c, Sliding, 80)
					checkCall(t, random, c, Growing, 12)
				}
			}
		}
	}
}

func checkCall(t *testing.T, random *rand.Rand, c Call, extent Extent, rows int64) {
	m := &state.Meter{Budget: &state.Budget{Limit: math.MaxInt64}}
	a := New(c, extent, m)
	a.Open(0)
	var frame []timedValue
	for timeMs := range rows {
		for extent == Sliding && len(frame) > random.IntN(10) {
			a.Remove(0, frame[0].Value)
			frame = frame[1:]
		}
		if timeMs%7 == 0 {
			reload(t, a, extent, frame)
		}
		frame = append(frame, timedValue{timeMs, randomValue(random, c)})
		a.Add(0, timeMs, frame[len(frame)-1].Value)
		got, err := a.Result(0)
		want, ok := define(c, frame)
		if ok != (err == nil) || ok && !agree(c, got, want) {
			t.Fatalf("%+v of %v = %d or %g, %v; want %d or %g, %t", c, frame, got.Int(), got.Float(), err, want.Int(), want.Float(), ok)
		}
	}
	if a.Close(0); m.Used() != 0 {
		t.Fatalf("%+v holds %d bytes after Close", c, m.Used())
	}
}

func reload(t *testing.T, a Accumulator, extent Extent, frame []timedValue) {
	saved := a.Save(nil, 0)
	a.Close(0)
	if a.Open(0); extent == Sliding {
		for _, row := range frame {
			a.Add(0, row.timeMs, row.Value)
		}
	}
	if err := state.Read(saved, func(r *state.Reader) { a.Load(r, 0) }); err != nil {
		t.Fatal(err)
	}
}

func randomValue(random *rand.Rand, c Call) value.Value {
	switch {
	case random.IntN(5) == 0:
		return value.Value{}
	case c.Arg.Kind == value.Boolean:
		return value.OfBool(random.IntN(2) == 0)
	case c.Func == ExpAvg && c.Arg.Kind != value.Double: // it is not exact, so nothing may cancel
		return value.OfInt(random.Int64N(1000))
	case c.Func == ExpAvg:
		return value.OfFloat(random.Float64() * math.MaxFloat64)
	case c.Arg.Kind == value.Double:
		floats := []float64{0, 0.1, 0.1, 0.2, -0.3, 7, 1e20, -1e20, 1e-200, math.MaxFloat64, -math.MaxFloat64, random.Float64()}
		return value.OfFloat(floats[random.IntN(len(floats))])
	}
	ints := []int64{0, 1, 1, 2, -3, -8, 100, math.MaxInt64, math.MinInt64}
	return value.OfInt(ints[random.IntN(len(ints))])
}

func agree(c Call, got, want value.Value) bool {
	if got.IsNull() || want.IsNull() {
		return got.IsNull() == want.IsNull()
	}
	var lastPlaces int64 // the tolerance of results that are rounded more than once
	switch {
	case c.Func == ExpAvg:
		lastPlaces = 16
	case c.Func == StddevPop, c.Func == StddevSamp, c.Func == Avg && c.Arg.Kind.IsFloat():
		lastPlaces = 1
	}
	difference := got.Int() - want.Int()
	return -lastPlaces <= difference && difference <= lastPlaces
}

// define returns the result of a call, or false if it has none.
func define(c Call, frame []timedValue) (value.Value, bool) {
	var rows []timedValue
	for i, row := range frame {
		keepsNull := c.Func.positional() && !c.IgnoreNulls || c.Func == Lag && i == len(frame)-1
		repeated := c.Distinct && slices.ContainsFunc(rows, func(r timedValue) bool { return r.Int() == row.Int() })
		if (keepsNull || !row.IsNull()) && !repeated {
			rows = append(rows, row)
		}
	}
	order := func(a, b timedValue) int { return rational(c, a).Cmp(rational(c, b)) }
	switch {
	case c.Func == Count:
		return value.OfInt(int64(len(rows))), true
	case c.Func.positional():
		if c.FromLast || c.Func == LastValue || c.Func == Lag {
			slices.Reverse(rows)
		}
		if i := (map[Func]int64{NthValue: c.N - 1, Lag: c.N})[c.Func]; i < int64(len(rows)) {
			return rows[i].Value, true
		}
		return value.Value{}, c.Func != Lag
	case len(rows) == 0, len(rows) == 1 && (c.Func == VarSamp || c.Func == StddevSamp):
		return value.Value{}, true
	case c.Func == Min, c.Func == Every:
		return slices.MinFunc(rows, order).Value, true
	case c.Func == Max, c.Func == Any:
		return slices.MaxFunc(rows, order).Value, true
	}
	return round(c, defineNumeric(c, rows))
}

func rational(c Call, v timedValue) *big.Rat {
	if c.Arg.Kind.IsFloat() {
		return new(big.Rat).SetFloat64(v.Float())
	}
	return big.NewRat(v.Int(), int64(math.Pow10(c.Arg.Scale)))
}

func defineNumeric(c Call, rows []timedValue) *big.Rat {
	var sum, weights, squares big.Rat
	for _, row := range rows {
		weight := big.NewRat(1, 1)
		if c.Func == ExpAvg {
			weight.SetFloat64(math.Exp2(float64(row.timeMs-rows[len(rows)-1].timeMs) / float64(c.N)))
		}
		weights.Add(&weights, weight)
		sum.Add(&sum, weight.Mul(weight, rational(c, row)))
	}
	mean := new(big.Rat).Quo(&sum, &weights)
	switch c.Func {
	case Sum:
		return &sum
	case Avg, ExpAvg:
		return mean
	case VarSamp, StddevSamp:
		weights.SetInt64(int64(len(rows) - 1))
	}
	for _, row := range rows {
		deviation := new(big.Rat).Sub(rational(c, row), mean)
		squares.Add(&squares, deviation.Mul(deviation, deviation))
	}
	return squares.Quo(&squares, &weights)
}

func round(c Call, exact *big.Rat) (value.Value, bool) {
	switch t, _ := c.ResultType(); t.Kind {
	case value.Decimal:
		n, err := strconv.ParseInt(strings.Replace(exact.FloatString(t.Scale), ".", "", 1), 10, 64)
		return value.OfInt(n), err == nil
	case value.BigInt:
		n := new(big.Int).Quo(exact.Num(), exact.Denom())
		return value.OfInt(n.Int64()), n.IsInt64()
	}
	f, _ := exact.Float64()
	if c.Func == StddevPop || c.Func == StddevSamp {
		f = toFloat(new(big.Float).Sqrt(new(big.Float).SetPrec(128).SetRat(exact)))
	}
	return value.OfFloat(f), state.Finite(f)
}

func TestInvalidCalls(t *testing.T) {
	text := value.Type{Kind: value.VarChar, Length: 4}
	for want, c := range map[string]Call{
		"SUM needs a numeric argument, not VARCHAR(4)":        {Func: Sum, Arg: text},
		"ANY needs a BOOLEAN argument, not VARCHAR(4)":        {Func: Any, Arg: text},
		"MIN cannot compare records; name one field":          {Func: Min, Arg: value.Type{Kind: value.Record}},
		"LAG does not take DISTINCT":                          {Func: Lag, Distinct: true},
		"the offset of LAG must be at least 0, not -1":        {Func: Lag, N: -1},
		"the position of NTH_VALUE must be at least 1, not 0": {Func: NthValue},
	} {
		if _, err := c.ResultType(); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
