package partition

import (
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/catalog"
)

func TestParsePath(t *testing.T) {
	keys := []catalog.Column{{Name: "Day"}, {Name: "kind"}}
	for path, want := range map[string][]string{
		"DAY=1/kind=a%2Fb/more": {"1", "a/b"},
		"day=100%/kind=a=%zz":   {"100%", "a=%zz"},
		"kind=a/day=1":          nil,
		"day=1":                 nil,
		"day=/kind=a":           nil,
	} {
		if got, ok := ParsePath(keys, path); !slices.Equal(got, want) || ok != (want != nil) {
			t.Errorf("%s: got %q, %t", path, got, ok)
		}
	}
}

func FuzzPathRoundTrip(f *testing.F) {
	f.Add("2026-03-04 05:06", "../%41=é\n")
	f.Fuzz(func(t *testing.T, a, b string) {
		keys, values := []catalog.Column{{Name: "a"}, {Name: "b/c"}}, []string{a, b}
		if got, _ := ParsePath(keys, Path(keys, values)); a != "" && b != "" && !slices.Equal(got, values) {
			t.Errorf("%q became %q", values, got)
		}
	})
}

func TestDateBounds(t *testing.T) {
	c := column{Key{Name: "d"}, map[string]string{"projection.d.format": "uuuuMMdd"}, time.Date(2024, 3, 31, 5, 0, 0, 0, time.UTC)}
	for text, want := range map[string]string{
		"20200102": "2020-01-02 00", "now": "2024-03-31 05", "NOW-1MONTH": "2024-02-29 05", "NOW + 2 weeks": "2024-04-14 05",
		"NOW-3YEARS": "2021-03-31 05", "NOW-1MILLIS": "2024-03-31 04",
		"NOW-1FORTNIGHT": "", "NOW-1S": "", "NOW+9999999YEARS": "", "20201301": "",
	} {
		if got, ok := c.bound(text); ok != (want != "") || ok && got.Format("2006-01-02 15") != want {
			t.Errorf("%s: got %v, %t", text, got, ok)
		}
	}
}
