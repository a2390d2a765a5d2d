package attr

import (
	"bytes"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestNumbersAreNormalizedAndSized(t *testing.T) {
	for _, c := range []struct {
		in, want string
		size     int
	}{
		{"0", "0", 1},
		{"-0.00", "0", 1},
		{"00042", "42", 2},
		{"0042.1200", "42.12", 3},
		{"1.5E2", "150", 3},
		{"+5.", "5", 2},
		{"-.5", "-0.5", 3},
		{"2.95E-4", "0.000295", 3},
		{"100.0", "100", 2},
		{"10", "10", 2},
		{"123456", "123456", 4},
		{"3.14159", "3.14159", 5},
		{"1e+125", "1" + strings.Repeat("0", 125), 2},
		{"1E-130", "0." + strings.Repeat("0", 129) + "1", 2},
		{"-" + strings.Repeat("9", 38) + "0", "-" + strings.Repeat("9", 38) + "0", 22},
		{"1" + strings.Repeat("0", 5000) + "e-5000", "1", 2},
	} {
		if v := must(ParseNumber(c.in)); v.Text() != c.want || v.Size() != c.size {
			t.Errorf("%s = %s of size %d, want %s of size %d", c.in, v.Text(), v.Size(), c.want, c.size)
		}
	}
}

func TestBadNumbers(t *testing.T) {
	for want, inputs := range map[string][]string{
		"cannot be converted": {"", ".", "-", "e5", "1e", "1e+", "1.2.3", " 1", "1 ", "--1", "0x10", "1_0", "NaN", "Infinity", "1e1.5"},
		"overflow":            {"1E126", "-10E125", "1e99999999999999999999999"},
		"underflow":           {"9E-131", "-1e-99999999999999999999999"},
		"38 significant":      {strings.Repeat("1", 39), "1." + strings.Repeat("0", 37) + "1"},
	} {
		for _, in := range inputs {
			if _, err := ParseNumber(in); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: error %v, want %q", in, err, want)
			}
		}
	}
}

func TestInt64(t *testing.T) {
	for v, want := range map[Value]int64{Int(math.MinInt64): math.MinInt64, must(ParseNumber("17.9")): 17, must(ParseNumber("-.5")): 0} {
		if got, ok := v.Int64(); !ok || got != want {
			t.Errorf("%s = %d, %t", v, got, ok)
		}
	}
	for _, v := range []Value{{}, String("1"), must(ParseNumber("1e19"))} {
		if _, ok := v.Int64(); ok {
			t.Errorf("%s converts to an integer", v)
		}
	}
}

// randomNumber favours long carries, cancellation and both ends of the range.
func randomNumber(r *rand.Rand) string {
	alphabet := []string{"0123456789", "9", "09", "0"}[r.IntN(4)]
	fraction := make([]byte, r.IntN([]int{3, 38}[r.IntN(2)]))
	for i := range fraction {
		fraction[i] = alphabet[r.IntN(len(alphabet))]
	}
	exponent := []int{-130, 125, r.IntN(7) - 3, r.IntN(7) - 3, r.IntN(256) - 130}[r.IntN(5)]
	return fmt.Sprintf("%c%c.%se%d", "+-"[r.IntN(2)], "1599"[r.IntN(4)], fraction, exponent)
}

func rational(text string) *big.Rat {
	r, _ := new(big.Rat).SetString(text)
	return r
}

func storable(r *big.Rat) bool {
	r = new(big.Rat).Abs(r)
	digits := strings.Trim(strings.Replace(r.FloatString(170), ".", "", 1), "0")
	return r.Sign() == 0 || len(digits) <= 38 && r.Cmp(rational("1e-130")) >= 0 && r.Cmp(rational("1e126")) < 0
}

func TestNumbersAgreeWithBigRat(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for i := range 5000 {
		x, y := randomNumber(r), randomNumber(r)
		if i%50 == 0 {
			x = "0"
		}
		a, b, exactA, exactB := must(ParseNumber(x)), must(ParseNumber(y)), rational(x), rational(y)
		if order, _ := Compare(a, b); order != exactA.Cmp(exactB) || order != bytes.Compare(AppendKey(nil, a), AppendKey(nil, b)) {
			t.Fatalf("%s and %s are in the wrong order", x, y)
		}
		check := func(op func(a, b Value) (Value, error), want *big.Rat) {
			got, err := op(a, b)
			if (err == nil) != storable(want) || err == nil && (!got.valid(1) || rational(got.Text()).Cmp(want) != 0) {
				t.Fatalf("%s and %s give %s, %v; want %s", x, y, got, err, want)
			}
		}
		check(Add, new(big.Rat).Add(exactA, exactB))
		check(Subtract, new(big.Rat).Sub(exactA, exactB))
	}
}

func TestSumOfTheMostDistantDigits(t *testing.T) {
	largest, finest := must(ParseNumber("9e125")), must(ParseNumber("1."+strings.Repeat("1", 37)+"e-130"))
	if _, err := Add(largest, finest); err != errPrecision {
		t.Errorf("error %v", err)
	}
}
