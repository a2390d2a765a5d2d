package load

import (
	"math"
	"strconv"
	"testing"
)

func TestKeyOf(t *testing.T) {
	for _, n := range []uint64{0, 35, 36, 99_999, math.MaxUint64} {
		if got, want := keyOf(n), "key-"+strconv.FormatUint(n, 36); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
