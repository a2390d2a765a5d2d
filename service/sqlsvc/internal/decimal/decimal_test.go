package decimal

import (
	"errors"
	"math"
	"math/big"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func rational(n int64, scale int) *big.Rat {
	return new(big.Rat).SetFrac(big.NewInt(n), new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil))
}

// rounded relies on FloatString, which rounds half away from zero.
func rounded(x *big.Rat, scale int) (int64, bool) {
	n, err := strconv.ParseInt(strings.Replace(x.FloatString(scale), ".", "", 1), 10, 64)
	return n, err == nil
}

func TestAgainstRationals(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	edges := []int64{0, 1, -1, 5, -5, 1e18, 5e18, math.MaxInt64, math.MinInt64}
	draw := func() (int64, int) {
		if r.IntN(4) == 0 {
			return edges[r.IntN(len(edges))], r.IntN(20)
		}
		return int64(r.Uint64()) >> r.IntN(64), r.IntN(20)
	}
	for range 5000 {
		a, sa := draw()
		b, sb := draw()
		x, y, z := rational(a, sa), rational(b, sb), new(big.Rat)
		expect := func(op string, exact *big.Rat, scale int) func(int64, bool) {
			want, fits := rounded(exact, scale)
			return func(got int64, ok bool) {
				if ok != fits || ok && got != want {
					t.Fatalf("%s(%de-%d, %de-%d) = %d, %t; want %d, %t", op, a, sa, b, sb, got, ok, want, fits)
				}
			}
		}
		expect("Add", z.Add(x, y), max(sa, sb))(Add(a, sa, b, sb))
		expect("Sub", z.Sub(x, y), max(sa, sb))(Sub(a, sa, b, sb))
		expect("Mul", z.Mul(x, y), sa)(Mul(a, b, sb))
		expect("Rescale", x, sb)(Rescale(a, sa, sb))
		expect("Floor", z.SetInt(new(big.Int).Div(x.Num(), x.Denom())), sa)(Floor(a, sa))
		if !x.IsInt() {
			z.Add(z, rational(1, 0))
		}
		expect("Ceil", z, sa)(Ceil(a, sa))
		if b != 0 {
			expect("Div", z.Quo(rational(a, 0), y), sa)(Div(a, b, sa+sb))
			expect("Quo", z.SetInt(new(big.Int).Quo(z.Num(), z.Denom())), 0)(Quo(a, b, sb))
		}
		text := string(Append(nil, a, sa))
		n, _, err := Parse(text, sb)
		expect("Parse", x, sb)(n, err == nil)
		if f, _ := x.Float64(); text != x.FloatString(sa) || ToFloat(a, sa) != f || Compare(a, sa, b, sb) != x.Cmp(y) {
			t.Fatalf("%v: text %s, float %v, order %d with %v", x, text, ToFloat(a, sa), Compare(a, sa, b, sb), y)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, s := range []string{"1.005", "-.5e1", "5e-3", "+7.", "", ".", "1e", "0e99999999999", "-92233720368547758.084", "1_0"} {
		f.Add(s, uint8(2))
	}
	form := regexp.MustCompile(`^[+-]?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?(\d+))?$`)
	f.Fuzz(func(t *testing.T, s string, digits uint8) {
		scale := int(digits % 20)
		got, exact, err := Parse(s, scale)
		match := form.FindStringSubmatch(s)
		if (match == nil) != errors.Is(err, strconv.ErrSyntax) {
			t.Fatalf("Parse(%q): %v", s, err)
		}
		if match == nil || len(match[1]) > 3 {
			return
		}
		x, _ := new(big.Rat).SetString(s)
		if want, fits := rounded(x, scale); fits != (err == nil) || fits && (got != want || exact != (rational(got, scale).Cmp(x) == 0)) {
			t.Errorf("Parse(%q, %d) = %d, %t, %v; want %d", s, scale, got, exact, err, want)
		}
	})
}
