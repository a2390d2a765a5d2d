// Package ctime parses and formats times as strptime and strftime do in the GNU C library, in the C
// locale and UTC. jq calls those functions, and its results become object names, so their lenient
// and odd behavior matters. Go libraries differ in both. test/real/jq compares this package with jq.
package ctime

import "time"

// Time is C's struct tm, except that Year is the whole year. Month, Weekday and YearDay count from 0.
// The fields need not be in range or agree with each other.
type Time struct {
	Year, Month, Day, Hour, Minute, Second, Weekday, YearDay int
}

// Of returns the fields of t.
func Of(t time.Time) Time {
	return Time{t.Year(), int(t.Month()) - 1, t.Day(), t.Hour(), t.Minute(), t.Second(), int(t.Weekday()), t.YearDay() - 1}
}

// Unix returns the seconds since 1970. Fields that are out of range carry over.
func (t Time) Unix() int64 {
	return time.Date(t.Year, time.Month(t.Month+1), t.Day, t.Hour, t.Minute, t.Second, 0, time.UTC).Unix()
}

func date(year, month, day int) time.Time {
	return time.Date(year, time.Month(month+1), day, 0, 0, 0, 0, time.UTC)
}

func daysIn(year int) int { return date(year, 11, 31).YearDay() }

// shorthands are the conversions that stand for several others.
var shorthands = map[byte]string{
	'c': "%a %b %e %H:%M:%S %Y", 'D': "%m/%d/%y", 'x': "%m/%d/%y", 'F': "%Y-%m-%d",
	'r': "%I:%M:%S %p", 'R': "%H:%M", 'T': "%H:%M:%S", 'X': "%H:%M:%S",
}

var (
	weekdays = []string{"Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"}
	months   = []string{"January", "February", "March", "April", "May", "June", "July", "August", "September", "October", "November", "December"}
)

const (
	digits = "0123456789"
	spaces = " \t\n\v\f\r"
)
