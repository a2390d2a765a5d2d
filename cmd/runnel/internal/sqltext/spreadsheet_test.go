package sqltext

import (
	"strings"
	"testing"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func TestSafeCSV(t *testing.T) {
	for value, want := range map[string][2]string{ // in csv, and in safe-csv
		"=1+1": {"=1+1", "'=1+1"}, "+49 30": {"+49 30", "'+49 30"}, "@A1": {"@A1", "'@A1"}, "-2+3": {"-2+3", "'-2+3"},
		" \u00a0=1": {" \u00a0=1", "' \u00a0=1"}, "＝1": {"＝1", "'＝1"}, "\tx": {"\tx", "\"'\tx\""}, "\r": {"\"\r\"", "\"'\r\""},
		`=F("a",1)`: {`"=F(""a"",1)"`, `"'=F(""a"",1)"`}, "a;=1": {"a;=1", `"a;=1"`}, "-1\n": {"\"-1\n\"", "\"'-1\n\""},
		"-12.50": {"-12.50", "-12.50"}, "-1.0E-7": {"-1.0E-7", "-1.0E-7"}, "a=b": {"a=b", "a=b"}, "": {`""`, `""`},
	} {
		for i, format := range []string{"csv", SafeCSV} {
			var out strings.Builder
			p := NewPrinter(&out, format, []*runnelv1.SqlColumn{{Name: value}, {Name: "n"}}, true)
			err := p.Print([]*runnelv1.SqlRow{{Values: []string{value, ""}, Nulls: []uint32{1}}})
			if want := want[i] + ",n\n" + want[i] + ",\n"; err != nil || out.String() != want {
				t.Errorf("%q in %s: %q, %v; want %q", value, format, out.String(), err, want)
			}
		}
	}
}
