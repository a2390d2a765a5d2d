package storage

import (
	"fmt"
	"testing"
)

func TestSpanWithout(t *testing.T) {
	spans := func(s string) (out []Span) {
		for ; s != ""; s = s[2:] {
			out = append(out, Span{[]byte(s[:1]), []byte(s[1:2])})
		}
		return out
	}
	for holes, want := range map[string]string{
		"": "cm", "ac": "cm", "mz": "cm", "ad": "dm", "kz": "ck", "cm": "", "az": "", "ceem": "", "abdefgxy": "cdefgm",
	} {
		if got := spans("cm")[0].Without(spans(holes)); fmt.Sprint(got) != fmt.Sprint(spans(want)) {
			t.Errorf("c to m without %s is %s, want %s", spans(holes), got, spans(want))
		}
	}
}
