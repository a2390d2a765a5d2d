package partkey

import (
	"bytes"
	"slices"
	"testing"
	"unicode/utf8"
)

func TestStoredForms(t *testing.T) {
	if got := string(Append(nil, []string{"a\x00\x01", "\xff"})); got != "a\x01\x01\x01\x02\x00\uFFFD\x00" {
		t.Errorf("got the key %q", got)
	}
	for value, want := range map[string]Shape{
		"7": 1, "007": 3, "999999999999999999": 18, "9999999999999999999": 0, "-7": 0, "1.0": 0, Null: 20,
		"2026-01-02": 19, "2026-01-02 23:00:00.5": 19, "2026-1-2": 0, "2026-01-02 24:00:00": 0, "2026-01-02 01:00:00+02": 0,
	} {
		if got := ShapeOf(value); got != want {
			t.Errorf("%q has shape %d, want %d", value, got, want)
		}
	}
}

// Keys keep the order of values, and no skip passes a partition that its bound includes.
func FuzzSkip(f *testing.F) {
	f.Add("a", "10", "a", "9", "9")
	f.Add("a", "10", "a", "9.0", "5")
	f.Add("a", "2026-03-01", "a", "2026-1-2", "2026-01-02")
	f.Add("a", "b", "a\x00", "\x01", "c")
	f.Fuzz(func(t *testing.T, a0, a1, b0, b1, operand string) {
		a, b := []string{a0, a1}, []string{b0, b1}
		if slices.ContainsFunc(slices.Concat(a, b), func(v string) bool { return !utf8.ValidString(v) }) {
			return
		}
		keyA, keyB := Append(nil, a), Append(nil, b)
		if !slices.Equal(Values(keyA), a) || bytes.Compare(keyA, keyB) != slices.Compare(a, b) {
			t.Fatalf("got the keys %q and %q", keyA, keyB)
		}
		shapes := map[int]Shapes{1: Shapes(0).With(ShapeOf(a1)).With(ShapeOf(b1))}
		for _, order := range []Order{Text, Number, Time} {
			for _, operator := range []string{"=", "<", "<=", ">", ">="} {
				bound := Compare(1, order, operator, operand)
				to := bound.Skip(a, shapes)
				passesB := bytes.Compare(keyA, keyB) < 0 && bytes.Compare(keyB, to) < 0
				if to != nil && (bytes.Compare(to, keyA) <= 0 || passesB && bound.Skip(b, shapes) == nil) {
					t.Errorf("order %d, %s: skipped to %q", order, operator, to)
				}
			}
		}
	})
}
