package joda

import (
	"testing"
	"time"
)

// test/real/joda has the comparison with Joda-Time itself.
func TestParse(t *testing.T) {
	const none = "no match"
	for _, c := range []struct{ pattern, text, want string }{
		{"yyyyMMddHHmmss", "20260304050607", "2026-03-04T05:06:07Z"},
		{"yyyyMMddHHmmssSSS", "20260304050607089", "2026-03-04T05:06:07.089Z"},
		{"YYYY-MM-dd HH:mm:ss", "2026-3-4 5:6:7", "2026-03-04T05:06:07Z"},
		{"yyyy-MM-dd HH:mm:ss.SSS", "2026-03-04 05:06:07.5", "2026-03-04T05:06:07.5Z"},
		{"yyyy-MM-dd HH:mm:ss.SSSSSS", "2026-03-04 05:06:07.123456", "2026-03-04T05:06:07.123456Z"},
		{"yyyy-MM-dd HH:mm:ss", "2026-03-04 05:06:07.5", none},
		{"yyyy-MM-dd", "2026-02-29", none},
		{"MMM d", "FEBRUARY 29", "2000-02-29T00:00:00Z"},
		{"M/d/yy h:mm a", "3/4/26 12:06 am", "2026-03-04T00:06:00Z"},
		{"M/d/yy h:mm a", "3/4/2026 5:06 PM", "2026-03-04T17:06:00Z"},
		{"yyyy-DDD kk", "2026-063 24", "2026-03-04T00:00:00Z"},
		{"xxxx-'W'ww-e", "2026-W01-1", "2025-12-29T00:00:00Z"},
		{"'Jan 2' yyyy 'o''clock' H", "jan 2 2026 o'clock 5", "2026-01-01T05:00:00Z"},
		{"yyyy-MM-dd'T'HH:mmZ", "2026-03-04T05:06Z", "2026-03-04T05:06:00Z"},
		{"yyyy-MM-dd'T'HH:mmZ", "2026-03-04T05:06+05:30", "2026-03-03T23:36:00Z"},
		{"yyyy-MM-dd'T'HH:mmZZ", "2026-03-04T05:06-08", "2026-03-04T13:06:00Z"},
		{"yyyy-MM-dd HH:mm z", "2026-03-04 05:06 PST", "2026-03-04T13:06:00Z"},
		{"yyyy-MM-dd HH:mm z", "2026-07-04 05:06 PST", "2026-07-04T12:06:00Z"},
		{"yyyy-MM-dd HH:mm z", "2026-03-04 05:06 CET", none},
		{"yyyy-MM-dd HH:mm ZZZ", "2026-10-25 02:30 Europe/Paris", "2026-10-25T00:30:00Z"},
		{"yyyy-MM-dd HH:mm ZZZ", "2026-03-29 02:30 Europe/Paris", none},
		{"yyyy ZZZ", "2026 Local", none},
		{"yyyy ZZZ", "2026 Europe/../UTC", none},
	} {
		p, err := Compile(c.pattern)
		if err != nil {
			t.Fatal(err)
		}
		got := none
		if at, ok := p.Parse(c.text); ok {
			got = at.UTC().Format(time.RFC3339Nano)
		}
		if got != c.want {
			t.Errorf("%q as %q: got %s, want %s", c.text, c.pattern, got, c.want)
		}
	}
	for _, pattern := range []string{"", "'", "yyyy-MM-ddTHH", "HH:mmXXX", "yyyy zzzz"} {
		if _, err := Compile(pattern); err == nil {
			t.Errorf("pattern %q is accepted", pattern)
		}
	}
}

// A pattern never panics, and never ignores the end of the text.
func FuzzParse(f *testing.F) {
	f.Add("G CC xx-ww-e yy D a hh:mm:ss.SSS Z z ZZZ", "AD 20 26-10-3 26 63 AM 05:06:07.089 +01:00:00.0 PST Asia/Tokyo")
	f.Fuzz(func(t *testing.T, pattern, text string) {
		p, err := Compile(pattern)
		if err != nil {
			return
		}
		_, whole := p.Parse(text)
		if _, longer := p.Parse(text + "\x01"); whole && longer {
			t.Errorf("pattern %q ignores the end of %q", pattern, text)
		}
	})
}
