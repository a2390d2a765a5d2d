package cast

import (
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

func TestParseTimestamp(t *testing.T) {
	for text, want := range map[string]string{
		"2024-02-29":                  "2024-02-29 00:00:00.000",
		"2024-3-5 1:2:3.5":            "2024-03-05 01:02:03.500",
		"1969-12-31T23:59:59.999999Z": "1969-12-31 23:59:59.999",
		"2024-03-05T00:17:42+05:30":   "2024-03-04 18:47:42.000",
		"2024-03-05 10:17:42 -0700":   "2024-03-05 17:17:42.000",
		"0001-01-01":                  "0001-01-01 00:00:00.000",
	} {
		if ms, ok := ParseTimestamp(text); !ok || string(AppendTimestamp(nil, ms)) != want {
			t.Errorf("%s gives %s, %t", text, AppendTimestamp(nil, ms), ok)
		}
	}
	for _, text := range []string{
		"", "2023-02-29", "2024-00-01", "2024-13-01", "0000-01-01", "24-03-05", "1709633862", "2024-03-05 10:17",
		"2024-03-05 24:00:00", "2024-03-05 10:17:42.", "2024-03-05 10:17:42Zx", "9999-12-31 23:00:00-02",
	} {
		if _, ok := ParseTimestamp(text); ok {
			t.Errorf("%q is accepted", text)
		}
	}
}

// FuzzParser checks that whatever parses can be printed, and read back as the same value.
func FuzzParser(f *testing.F) {
	for _, s := range []string{"-1.5e3", "1e-7", "true", "2024-03-05T10:17:42.5+01", "10:17:42", "-3 04:05:06.7", "1-11", "NaN", "ééééé"} {
		f.Add(s)
	}
	types := []value.Type{
		{Kind: value.Boolean},
		{Kind: value.SmallInt},
		{Kind: value.Decimal, Precision: 9, Scale: 3},
		{Kind: value.Real},
		{Kind: value.Double},
		{Kind: value.Char, Length: 4},
		{Kind: value.Date},
		{Kind: value.Time},
		{Kind: value.Timestamp},
		{Kind: value.Interval, From: value.Day, To: value.Second},
		{Kind: value.Interval, From: value.Year, To: value.Month},
	}
	f.Fuzz(func(t *testing.T, s string) {
		for _, to := range types {
			v, err := Parser(to)(s)
			if err != nil || v.IsNull() {
				continue
			}
			text := string(AppendText(nil, v, to))
			if again, err := Parser(to)(text); err != nil || !again.Equal(v) {
				t.Errorf("%q as %s prints as %q, which reads differently: %v", s, to, text, err)
			}
		}
	})
}
