package ctime

import (
	"strings"
	"testing"
)

// Above the blank line, the expected values are those of Debian's jq 1.6. test/real/jq compares many more.
func TestParse(t *testing.T) {
	for _, c := range [][3]string{
		{"2025-06-01T08:00:00.250Z", "%Y-%m-%dT%H:%M:%S%Z", "2025-06-01 08:00:00 Sun 152"},
		{"2025-06-01T08:00:00", "%FT%T%Z", "2025-06-01 08:00:00 Sun 152"},
		{"sunday, 1 JUNE 2025 8:00 pm", "%a, %d %b %Y %I:%M %p", "2025-06-01 20:00:00 Sun 152"},
		{"2025215", "%Y%m%d", "2025-02-15 00:00:00 Sat 046"},
		{"2023-02-30 23:59:60", "%F%T", "2023-02-30 23:59:60 Thu 061"},
		{"2024-03", "%Y-%m", "2024-03-00 00:00:00 Thu 060"},
		{"2024 060", "%Y %j", "2024-02-29 00:00:00 Thu 060"},
		{"2024 09 4", "%Y %W %u", "2024-02-29 00:00:00 Thu 060"},
		{"1709251199 +05:30", "%s %z", "2024-02-29 23:59:59 Thu 060"},
		{"2024-13-01", "%F", ""},
		{"08:00 +5", "%R %z", ""},

		{"2025-W01-2", "%G-W%V-%u", "2024-12-31 00:00:00 Tue 366"},
		{"[2024-02-29 01:02:03.456789012 UTC]", "[%F %T.%f %Z]", "2024-02-29 01:02:03 Thu 060"},
		{"2023 366", "%Y %j", ""},
	} {
		got := ""
		if parsed, ok := Parse(c[0], c[1]); ok {
			got, _ = Format(parsed.Time, "%F %T %a %j", 100)
			got += parsed.Rest
		}
		if got != c[2] {
			t.Errorf("%q by %q is %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestFormat(t *testing.T) {
	const format, want = "%-d|%_m|%^b|%06Y|%10A|%e|%G-W%V|%P|%Ed|%q|%", "1| 1|JAN|002021|    Friday| 1|2020-W53|pm|%Ed|%q|%"
	if got, ok := Format(Of(date(2021, 0, 1).Add(13*3600e9)), format, 100); !ok || got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzParse(f *testing.F) {
	f.Add("Thu Feb 29 01:02:03 2024 +01:00 x", "%c %z %Z")
	f.Add("20 24 53 7 1", "%C %y %U %u %99999999999999999999Od%^")
	f.Fuzz(func(t *testing.T, text, format string) {
		parsed, _ := Parse(text, format)
		if !strings.HasSuffix(text, parsed.Rest) {
			t.Errorf("the rest is %q", parsed.Rest)
		}
		if out, ok := Format(parsed.Time, format, 200); ok && len(out) > 200 {
			t.Errorf("%d bytes exceed the limit", len(out))
		}
	})
}
