//go:build integration

package executor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// typedTranscript prints the metadata that the Athena API gives, and closes each row so that padding shows.
type typedTranscript struct{ transcript }

func (s *typedTranscript) Columns(columns []Column) error {
	var names []*string
	for _, c := range columns {
		names = append(names, new(fmt.Sprintf("%s %s(%d,%d)", c.Name, c.AthenaType, c.Precision, c.Scale)))
	}
	return s.Row(names)
}

func (s *typedTranscript) Row(values []*string) error {
	return s.transcript.Row(append(values[:len(values):len(values)], new("")))
}

// TestAthenaReference runs the cases in which Athena differs from Trino. test/real/trino runs them through the API, on both engines.
func TestAthenaReference(t *testing.T) {
	f := withDuckDB(t)
	datadriven.RunTest(t, "testdata/reference", func(t *testing.T, d *datadriven.TestData) string {
		if d.Cmd != "setup" && !d.HasArg("source") {
			d.Fatalf(t, "the case needs a source")
		}
		req := f.request(d.Input)
		req.AthenaText = true
		var out typedTranscript
		if _, err := f.Run(t.Context(), req, &out); err != nil {
			t.Log(d.Pos, err)
			return "error"
		}
		if strings.HasPrefix(d.Input, "SELECT") {
			req.SQL = "EXPLAIN " + req.SQL
			f.expect(t, req, "Dialect: Athena")
		}
		return out.String()
	})
}

func TestCastThatDropsAZoneIsReported(t *testing.T) {
	f := withDuckDB(t)
	f.expect(t, f.request("CREATE VIEW local AS SELECT CAST(now() AT TIME ZONE 'Asia/Tokyo' AS timestamp) AS t"), "")
	for sql, want := range map[string]int{
		"SELECT t, try_cast(now() AT TIME ZONE 'Europe/Oslo' AS timestamp) FROM local": 1,
		"SELECT t FROM local": 1,
		"SELECT CAST(from_iso8601_timestamp(s) AS timestamp) FROM (VALUES '2026-03-01T10:00+02:00') v(s)": 1,
		"SELECT CAST(now() AS timestamp), CAST(now() AT TIME ZONE 'Asia/Tokyo' AS date)":                  0,
		"SELECT CAST(from_iso8601_timestamp('2026-03-01T10:00+02:00') AT TIME ZONE 'UTC' AS timestamp)":   0,
	} {
		if out, stats := f.print(t.Context(), f.request(sql)); strings.Contains(out, "error:") || strings.Count(stats.Warning, "keeps the local time") != want {
			t.Errorf("%s: got %s with the warning %q", sql, out, stats.Warning)
		}
	}
}

func TestCastThatDropsTheOffsetOfALiteralIsReported(t *testing.T) {
	const text, warning = "'2026-03-01T10:00:00+02:00'", "drops the offset"
	f := withDuckDB(t)
	f.expect(t, f.request("CREATE VIEW fixed AS SELECT CAST("+text+" AS timestamp) AS t"), "")
	for items, want := range map[string]int{
		"CAST($t AS timestamp)":                           1,
		"CAST($t AS timestamp(6))":                        1,
		"CAST('2026-03-01T10:00:00.5-0530' AS timestamp)": 1,
		"CAST('2026-03-01T10:00:00Z' AS timestamp)":       1,
		"date($t)":     1,
		"t FROM fixed": 1,
		"CAST($t AS date), t, CAST(now() AT TIME ZONE 'Asia/Tokyo' AS timestamp) FROM fixed": 1,
		"CAST($t AS timestamp), CAST(now() AT TIME ZONE 'Asia/Tokyo' AS timestamp)":          1,

		"try_cast($t AS timestamp), try(date($t))":                           0,
		"CAST($t AS timestamp with time zone), from_iso8601_timestamp($t)":   0,
		"CAST('2026-03-01 10:00:00+02:00' AS timestamp), date('2026-03-01')": 0,
		"CAST(s AS timestamp) FROM (VALUES '2026-03-01 10:00:00') v(s)":      0,
	} {
		sql := "SELECT " + strings.ReplaceAll(items, "$t", text)
		if out, stats := f.print(t.Context(), f.request(sql)); strings.Contains(out, "error:") || strings.Count(stats.Warning, warning) != want {
			t.Errorf("%s: got %s with the warning %q", sql, out, stats.Warning)
		}
	}
	req := f.request("SELECT CAST(? AS timestamp)")
	req.Parameters = []string{text}
	if out, stats := f.print(t.Context(), req); !strings.Contains(stats.Warning, warning) {
		t.Errorf("a parameter: got %s with the warning %q", out, stats.Warning)
	}
}
