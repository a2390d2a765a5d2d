package numeral

import (
	"fmt"
	"testing"
)

func TestSplit(t *testing.T) {
	for text, want := range map[string]string{
		"-12.50e3": "true 12.50 3", "+.5": "false .5 0", "7.": "false 7. 0", "007E-02": "false 007. -2",
		"1e99999999999999999999": "false 1. 134217728",
	} {
		negative, whole, fraction, exponent, ok := Split(text)
		if got := fmt.Sprintf("%t %s.%s %d", negative, whole, fraction, exponent); !ok || got != want {
			t.Errorf("%q: got %s, %t; want %s", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "-", ".", "e5", "1e", "1e+", "1x5", "1.2.3", " 1", "1 ", "--1", "1e1.5"} {
		if _, _, _, _, ok := Split(text); ok {
			t.Errorf("%q is accepted", text)
		}
	}
}
