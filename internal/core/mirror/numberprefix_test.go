package mirror

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func TestPrefixAbove(t *testing.T) {
	var least stream.Sequence
	for digits := 1; digits <= maxNumberDigits; digits++ {
		for _, number := range []string{"1" + strings.Repeat("0", digits-1), strings.Repeat("9", digits)} {
			prefix, ok := PrefixAbove(number)
			if full := number == strings.Repeat("9", maxNumberDigits); ok == full {
				t.Errorf("room above %s: %t", number, ok)
			}
			shown := prefix + least.String()
			if seq, err := ParseOwn(prefix, shown); ok && (!ValidPrefix(prefix) || CompareNumbers(shown, number) <= 0 || seq != least || err != nil) {
				t.Errorf("%s follows %s, and is read as %v, %v", shown, number, seq, err)
			}
		}
	}
	if seq, err := ParseOwn("10", "11"+least.String()); err == nil {
		t.Errorf("another prefix is read as %v", seq)
	}
}
