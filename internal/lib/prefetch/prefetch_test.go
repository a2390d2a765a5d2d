package prefetch

import "testing"

func TestAnythingMayBeAskedFor(t *testing.T) {
	b := make([]byte, 300)
	allocs := testing.AllocsPerRun(1, func() {
		var local [3]int64
		Value((*[1 << 10]byte)(nil))
		Value(&struct{}{})
		Value(&local)
		Line((*[1 << 10]byte)(nil))
		Slice([]byte(nil))
		Slice(make([]struct{}, 5))
		for i := range b {
			Slice(b[i:])
		}
	})
	if allocs != 0 {
		t.Errorf("a hint has moved %v values to the heap", allocs)
	}
}
