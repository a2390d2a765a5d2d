package hive

import (
	"strings"
	"testing"
	"time"
)

// timeOf converts a JSON value to a timestamp or date, and returns it in ISO 8601, or the error.
func timeOf(t *testing.T, kind, value string, formats ...string) string {
	t.Helper()
	rows, err := tableOf(t, kind, Reading{TimeFormats: formats}).Rows([]byte(`{"c":` + value + `}`))
	switch {
	case err != nil:
		return err.Error()
	case kind == "date":
		return time.Unix(rows[0][0].(int64)*86400, 0).UTC().Format(time.DateOnly)
	}
	return time.UnixMicro(rows[0][0].(int64)).UTC().Format(time.RFC3339Nano)
}

func TestUsualTimes(t *testing.T) {
	for want, values := range map[string][]string{
		"2026-03-04T05:06:07Z": {
			`"2026-03-04 05:06:07+00:00"`, `"2026-03-04 06:06:07+01"`, `"2026-03-03T21:06:07-0800"`, `"2026-03-04 10:36:07 +05:30"`, `"2026-03-04 05:06:07Z"`,
			`"2026-03-04t05:06:07z"`, `"2026-03-04 05:06:07 UTC"`, `"2026-03-03 21:06:07 -0800 PST"`, `"2026-03-04 06:06:07 GMT+01:00"`, `"2026/3/4 5:06:07"`,
			`"2026-03-04T06:06:07+01:00[Europe/Paris]"`, `"2026-03-04T05:06:07Z[UTC]"`, `"20260304T050607Z"`, `" 2026-03-04T05:06:07 "`,
			`"Wed, 04 Mar 2026 05:06:07 GMT"`, `"Wed, 4 Mar 2026 06:06:07 +0100"`,
			`1772600767`, `"1772600767"`, `"1772600767000"`, `1772600767000000`, `1772600767000000000`, `1.772600767E9`, `1.772600767e12`,
		},
		"2026-03-04T05:06:07.123456Z": {`"2026-03-04 05:06:07.123456789+00:00"`, `"2026-3-4 05:06:07,123456"`, `1772600767.123456`, `1772600767123.456`, `1772600767123456789`},
		"2026-03-04T05:06:00Z":        {`"2026-03-04T05:06Z"`, `"2026-03-04 05:06"`},
		"2026-03-04T00:00:00Z":        {`"2026-03-04"`, `"2026-3-4"`},
		"1970-01-01T00:00:00Z":        {`0`, `"0"`},
		"1969-12-31T23:59:58.5Z":      {`-1.5`},
		"2000-01-01T00:00:00Z":        {`946684800`, `"946684800"`, `946684800000`, `"946684800000"`, `946684800000000`, `"946684800000000"`},
		"2034-03-15T10:26:45Z":        {`2026031205`}, // as a string it could be yyyyMMddHH
	} {
		for _, v := range values {
			if got := timeOf(t, "timestamp", v); got != want {
				t.Errorf("%s: got %s, want %s", v, got, want)
			}
		}
	}
}

func TestRejectedTimes(t *testing.T) {
	for reason, values := range map[string][]string{
		"ambiguous": {
			`"20260304"`, `20260304`, `"20260304050607"`, `20260304050607`, `"20261304050607"`, `202603040506`, `"2026030405"`, `"260304050607"`, `"260304"`,
			`"2026"`, `"20260304050607089"`, `"20260304050607.089"`, `253402300799000`, `-50000000000`,
		},
		"known form": {
			`"03/04/2026"`, `"2026-03-04 05:06:07 PST"`, `"2026-03-04T05:06:07[Europe/Paris]"`, `"2026-02-30 05:06"`, `"2026-03-04 24:00"`, `"2026-03-04 05:06+25"`,
			`"Wed, 04 Mar 2026 05:06:07 PST"`, `""`, `true`, `"NaN"`, `"0x1p30"`, `[1772600767]`,
		},
		"out of range": {`9999999999999999999`},
	} {
		for _, v := range values {
			if got := timeOf(t, "timestamp", v); !strings.Contains(got, reason) {
				t.Errorf("%s: got %s, want an error with %q", v, got, reason)
			}
		}
	}
}

func TestFormatsAndDates(t *testing.T) {
	for _, c := range []struct {
		kind, value, want string
		formats           []string
	}{
		{"timestamp", `"20260304050607"`, "2026-03-04T05:06:07Z", []string{"yyyyMMddHHmmss"}},
		{"timestamp", `20260304050607`, "2026-03-04T05:06:07Z", []string{"", "yyyyMMddHHmmss", "millis"}},
		{"timestamp", `"20261304050607"`, "ambiguous", []string{"yyyyMMddHHmmss"}},
		{"timestamp", `1772600767`, "2026-03-04T05:06:07Z", []string{"yyyyMMddHHmmss"}},
		{"timestamp", `"2026-03-04T05:06:07Z"`, "2026-03-04T05:06:07Z", []string{"yyyyMMdd"}},
		{"timestamp", `"2026-03-04 05:06:07 PST"`, "2026-03-04T13:06:07Z", []string{"yyyy-MM-dd HH:mm:ss z"}},
		{"timestamp", `"04/03/2026"`, "2026-03-04T00:00:00Z", []string{"dd/MM/yyyy", "MM/dd/yyyy"}},
		{"timestamp", `20260304`, "1970-01-01T05:37:40.304Z", []string{"millis"}},
		{"timestamp", `"04/03/292278993"`, "known form", []string{"dd/MM/yyyy"}},
		{"date", `"20260304"`, "2026-03-04", []string{"yyyyMMdd"}},
		{"date", `"20260304"`, "ambiguous", nil},
		{"date", `20516`, "ambiguous", nil},
		{"date", `"20260304"`, "ambiguous", []string{"millis"}},
		{"date", `20516`, "ambiguous", []string{"millis"}},
		{"date", `1772600767`, "ambiguous", []string{"millis"}},
		{"date", `202603040506`, "ambiguous", []string{"millis"}},
		{"date", `1772600767000`, "2026-03-04", []string{"millis"}},
		{"date", `-31536000000`, "1969-01-01", []string{"millis"}},
		{"date", `"20260304"`, "2026-03-04", []string{"millis", "yyyyMMdd"}},
		{"timestamp", `1772101112123`, "2026-02-26T10:18:32.123Z", []string{"yyyyMMddHHmmss", "millis"}},
		{"timestamp", `1772101112123`, "ambiguous", []string{"yyyyMMddHHmmss"}},
		{"timestamp", `99991231`, "ambiguous", []string{"yyyyMMdd"}},
		{"date", `"11.10.1772"`, "1772-10-11", []string{"dd.MM.yyyy"}},
		{"date", `"2026-03-04T23:30:00-08:00"`, "2026-03-04", nil},
		{"date", `"1969-12-31 23:59:59"`, "1969-12-31", nil},
	} {
		got := timeOf(t, c.kind, c.value, c.formats...)
		if failed := strings.HasPrefix(got, "c: "); got != c.want && (!failed || c.want[0] <= '9' || !strings.Contains(got, c.want)) {
			t.Errorf("%s %s with %q: got %s, want %s", c.kind, c.value, c.formats, got, c.want)
		}
	}
}
