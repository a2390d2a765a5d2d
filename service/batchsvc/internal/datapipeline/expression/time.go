package expression

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// TimeLayout is the form of all times in a pipeline. They are in UTC.
const TimeLayout = "2006-01-02T15:04:05"

// ParseTime parses TimeLayout, with an optional Z.
func ParseTime(text string) (time.Time, error) {
	t, err := time.Parse(TimeLayout, strings.TrimRight(text, "Zz"))
	if err != nil || t.Nanosecond() != 0 {
		return t, fmt.Errorf("%.60q is not a time of the form YYYY-MM-DDTHH:MM:SS", text)
	}
	return t, nil
}

// Period is a number of calendar months or of seconds.
type Period struct{ months, seconds int64 }

var units = map[string]Period{
	"second": {0, 1}, "minute": {0, 60}, "hour": {0, 3600}, "day": {0, 86400}, "week": {0, 7 * 86400}, "month": {1, 0}, "year": {12, 0},
}

// ParsePeriod parses a period such as "15 minutes" or "1 Day".
func ParsePeriod(text string) (Period, error) {
	const longest = 3 * 366 * 24 * time.Hour
	count, name, _ := strings.Cut(strings.TrimSpace(text), " ")
	n, err := strconv.ParseInt(count, 10, 32)
	unit, known := units[strings.TrimSuffix(strings.ToLower(strings.TrimSpace(name)), "s")]
	p := Period{unit.months * n, unit.seconds * n}
	if err != nil || !known || n < 1 || p.Duration() > longest {
		return Period{}, fmt.Errorf(`%.60q is not a period such as "15 minutes" or "1 day", of at most 3 years`, text)
	}
	return p, nil
}

// Add returns t plus n periods. A day that the resulting month lacks becomes its last.
func (p Period) Add(t time.Time, n int) time.Time {
	moved := t.AddDate(0, int(p.months)*n, 0)
	if moved.Day() != t.Day() {
		moved = moved.AddDate(0, 0, -moved.Day())
	}
	return time.Unix(moved.Unix()+p.seconds*int64(n), 0).UTC()
}

// Duration returns the period's length, with months counted from January.
func (p Period) Duration() time.Duration { return p.Add(time.Time{}, 1).Sub(time.Time{}) }
