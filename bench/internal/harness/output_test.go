package harness

import (
	"slices"
	"testing"
	"time"
)

func TestLatencies(t *testing.T) {
	l := Latencies{5, 1, 4, 2, 3}
	for q, want := range map[float64]time.Duration{0: 1, 0.2: 1, 0.5: 3, 0.99: 5, 1: 5} {
		if got := l.At(q); got != want {
			t.Errorf("at %v: %v, want %v", q, got, want)
		}
	}
	if got := (Latencies{}).At(0.5); got < time.Hour {
		t.Errorf("no events have a median of %v, which would meet any target", got)
	}
}

func TestSpread(t *testing.T) {
	for _, c := range []struct {
		values []float64
		want   Spread
	}{
		{nil, Spread{}},
		{[]float64{7}, Spread{7, 7, 7}},
		{[]float64{5, 1, 3}, Spread{3, 1, 5}},
		{[]float64{4, 1, 2, 9}, Spread{3, 1, 9}},
	} {
		before := slices.Clone(c.values)
		if got := SpreadOf(c.values); got != c.want || !slices.Equal(before, c.values) {
			t.Errorf("spread of %v is %v, not %v", before, got, c.want)
		}
	}
}

func TestTables(t *testing.T) {
	table := Table{Title: "sizes", Header: []string{"data", "rate"}}
	empty := table
	table.Add("100 B", "7")
	if got, want := Text(empty, table), "sizes\ndata   rate\n100 B  7\n\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := Markdown(empty, table), "sizes:\n\n| data | rate |\n|---|---|\n| 100 B | 7 |\n\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
