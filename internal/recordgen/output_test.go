package recordgen

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestNumbersAgreeWithFmt(t *testing.T) {
	random := testenv.Rand(t)
	numbers := []int64{-1, 99_999_999, 100_000_000, math.MinInt64, math.MaxInt64}
	for v := range int64(10_000) { // every group of four digits, in both halves
		numbers = append(numbers, v, v*10_000+random.Int64N(10_000))
	}
	for _, v := range numbers {
		if got, want := appendInt([]byte("x"), v), fmt.Sprint("x", v); string(got) != want {
			t.Fatalf("got %s, want %s", got, want)
		}
		part := uint32(uint64(v) % 1e6)
		if got, want := appendFraction(nil, part, 6), fmt.Sprintf(".%06d", part); string(got) != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}

func TestLiteralsOfEveryLength(t *testing.T) {
	text := strings.Repeat("abcdefg", 10)
	for n := range len(text) {
		l := newLiteral(text[:n])
		if got := string(l.append(l.append(nil))); got != text[:n]+text[:n] {
			t.Errorf("%d bytes twice: %s", n, got)
		}
	}
}
