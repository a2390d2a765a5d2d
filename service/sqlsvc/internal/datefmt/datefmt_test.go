package datefmt

import (
	"math/rand/v2"
	"testing"
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

func TestRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 4))
	for _, pattern := range []string{
		"yyyyMMddHHmmssSSS", "G y D k m s S z", "YYYY-'W'ww-u K:m:s.S a Z", "y MMMM W EEEE h 'o''clock' a m s S zzzz", "yy年LLL F E H m s SX",
	} {
		p, err := Compile(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for range 3000 {
			ms := r.Int64N(3e12) - 6e11
			text := string(p.Append(nil, ms))
			if got, ok := p.Parse(text); !ok || got != ms {
				t.Fatalf("%s: %d prints as %q, which reads as %d, %t", pattern, ms, text, got, ok)
			}
		}
	}
}

func FuzzPattern(f *testing.F) {
	f.Add("dd/MMM/yyyy:HH:mm:ss z", "05/Mar/2024:10:15:00 GMT+2:00")
	f.Add("YYww'é'''EEEEhazzzz", "2453é'Monday12pmPST")
	f.Fuzz(func(t *testing.T, pattern, text string) {
		p, err := Compile(pattern)
		if err != nil || !utf8.ValidString(pattern) {
			return
		}
		v, _ := p.ParseAs(text, value.Timestamp) // NULL formats as 1970
		if got := p.Append(nil, v.Int()); !utf8.Valid(got) || utf8.RuneCount(got) > MaxExpansion*utf8.RuneCountInString(pattern) {
			t.Errorf("%q gives %q", pattern, got)
		}
	})
}
