package cron

import (
	"strings"
	"testing"
	"time"
)

var friday = time.Date(2026, 1, 30, 12, 15, 0, 0, time.UTC)

func TestNext(t *testing.T) {
	for fields, want := range map[string]string{
		"15 12 * * ? *":          "26-01-31 12:15, 26-02-01 12:15",
		"5/20 * * * ? *":         "26-01-30 12:25, 26-01-30 12:45",
		"0 22-2/3 * * ? *":       "26-01-30 22:00, 26-01-31 01:00",
		"0 8 ? * mon-fri *":      "26-02-02 08:00, 26-02-03 08:00",
		"0 0 ? * 1,7 *":          "26-01-31 00:00, 26-02-01 00:00",
		"0 0 L * ? *":            "26-01-31 00:00, 26-02-28 00:00",
		"0 0 LW FEB,MAY ? *":     "26-02-27 00:00, 26-05-29 00:00",
		"0 0 1W 2,8 ? *":         "26-02-02 00:00, 26-08-03 00:00",
		"0 0 ? * 6L *":           "26-02-27 00:00, 26-03-27 00:00",
		"0 0 ? * TUE#2 *":        "26-02-10 00:00, 26-03-10 00:00",
		"0 0 29 FEB ? 2026-2030": "28-02-29 00:00",
		"0 0 30 FEB ? *":         "",
	} {
		s, err := Parse("cron(" + fields + ")")
		if err != nil {
			t.Fatal(fields, err)
		}
		var got []string
		for at, ok := s.Next(friday.In(time.FixedZone("", 19800))); ok && len(got) < 2; at, ok = s.Next(at) {
			got = append(got, at.Format("06-01-02 15:04"))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s: got %q, want %s", fields, got, want)
		}
	}
}

func TestInvalid(t *testing.T) {
	for expression, want := range map[string]string{
		"rate(5 minutes)": "use cron(", "cron(0 0 * * *)": "use cron(", "cron(0 0 * * * *)": `"?"`, "cron(60 0 * * ? *)": "minute",
		"cron(*/0 0 * * ? *)": "step", "cron(0 0 ? * 0 *)": "from 1 to 7", "cron(0 0 ? * 1#6 *)": "week of", "cron(0 1, * * ? *)": "hour",
	} {
		if _, err := Parse(expression); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", expression, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("0/5 1-3,7 3W JAN ? 2030")
	f.Add("* * ? * 2#3 *")
	f.Fuzz(func(t *testing.T, fields string) {
		if s, err := Parse("cron(" + fields + ")"); err == nil {
			if next, ok := s.Next(friday); ok {
				if again, _ := s.Next(next.Add(-time.Second)); !next.After(friday) || !again.Equal(next) {
					t.Errorf("the next time is %v, and just before that it is %v", next, again)
				}
			}
		}
	})
}
