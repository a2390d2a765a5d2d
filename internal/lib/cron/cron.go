// Package cron evaluates the schedule expressions of AWS, in UTC.
//
// They differ from those of Unix, and of the common libraries: there is a sixth field for the year, Sunday
// is 1, one of the two fields for days must be "?", and those fields know L, W and #.
package cron

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Schedule is a parsed expression.
type Schedule struct {
	minutes, hours, months, years set
	onDay                         func(time.Time) bool
}

type set map[int]bool

type field struct {
	name      string
	low, high int
	names     string // of the values from low on
}

var (
	minute  = field{"minute", 0, 59, ""}
	hour    = field{"hour", 0, 23, ""}
	day     = field{"day of the month", 1, 31, ""}
	month   = field{"month", 1, 12, "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC"}
	weekday = field{"day of the week", 1, 7, "SUN MON TUE WED THU FRI SAT"}
	week    = field{"week of the month", 1, 5, ""}
	year    = field{"year", 1970, 2199, ""}
)

// Parse parses cron(MINUTES HOURS DAY-OF-MONTH MONTH DAY-OF-WEEK YEAR).
func Parse(expression string) (*Schedule, error) {
	inner, opened := strings.CutPrefix(strings.ToUpper(strings.TrimSpace(expression)), "CRON(")
	inner, closed := strings.CutSuffix(inner, ")")
	fields := strings.Fields(inner)
	switch {
	case !opened || !closed || len(fields) != 6:
		return nil, errors.New("use cron(MINUTES HOURS DAY-OF-MONTH MONTH DAY-OF-WEEK YEAR), such as cron(15 12 * * ? *)")
	case (fields[2] == "?") == (fields[4] == "?"):
		return nil, errors.New(`either the day of the month or the day of the week must be "?"`)
	}
	var p parser
	s := &Schedule{minutes: p.set(minute, fields[0]), hours: p.set(hour, fields[1]), months: p.set(month, fields[3]), years: p.set(year, fields[5])}
	if fields[2] == "?" {
		s.onDay = p.daysOfWeek(fields[4])
	} else {
		s.onDay = p.daysOfMonth(fields[2])
	}
	if p.err != nil {
		return nil, p.err
	}
	return s, nil
}

// Next returns the first scheduled time after t, or false if there is none.
func (s *Schedule) Next(t time.Time) (time.Time, bool) {
	for t = t.UTC().Truncate(time.Minute).Add(time.Minute); t.Year() <= year.high; {
		switch y, m, d := t.Date(); {
		case !s.years[y] || !s.months[int(m)]:
			t = date(y, m+1, 1)
		case !s.onDay(t):
			t = date(y, m, d+1)
		case !s.hours[t.Hour()]:
			t = t.Truncate(time.Hour).Add(time.Hour)
		case !s.minutes[t.Minute()]:
			t = t.Add(time.Minute)
		default:
			return t, true
		}
	}
	return time.Time{}, false
}

// parser keeps its first error, and goes on with values that are in range.
type parser struct{ err error }

func (p *parser) value(f field, text string) int {
	if i := slices.Index(strings.Fields(f.names), text); i >= 0 {
		return f.low + i
	}
	if n, err := strconv.Atoi(text); err == nil && n >= f.low && n <= f.high {
		return n
	}
	if p.err == nil {
		p.err = fmt.Errorf("the %s must be from %d to %d, not %.20q", f.name, f.low, f.high, text)
	}
	return f.low
}

// set parses a list of values and ranges, each with an optional step. A range may wrap, as in FRI-MON.
func (p *parser) set(f field, text string) set {
	all, size := set{}, f.high-f.low+1
	for part := range strings.SplitSeq(text, ",") {
		span, stepText, stepped := strings.Cut(part, "/")
		from, to, step := f.low, f.high, 1
		if stepped {
			step = p.value(field{"step of the " + f.name, 1, size, ""}, stepText)
		}
		switch first, last, isRange := strings.Cut(span, "-"); {
		case span == "*":
		case isRange:
			from, to = p.value(f, first), p.value(f, last)
		case stepped:
			from = p.value(f, span)
		default:
			from = p.value(f, span)
			to = from
		}
		for i := 0; i <= (to-from+size)%size; i += step {
			all[f.low+(from-f.low+i)%size] = true
		}
	}
	return all
}

func (p *parser) daysOfMonth(text string) func(time.Time) bool {
	switch near, working := strings.CutSuffix(text, "W"); {
	case text == "L":
		return func(t time.Time) bool { return t.Day() == lastDay(t) }
	case text == "LW":
		return func(t time.Time) bool { return t.Day() == workingDay(t, lastDay(t)) }
	case working:
		n := p.value(day, near)
		return func(t time.Time) bool { return n <= lastDay(t) && t.Day() == workingDay(t, n) }
	}
	days := p.set(day, text)
	return func(t time.Time) bool { return days[t.Day()] }
}

func (p *parser) daysOfWeek(text string) func(time.Time) bool {
	if text == "L" {
		text = "SAT"
	}
	inWeek := func(time.Time) bool { return true }
	if name, nth, ok := strings.Cut(text, "#"); ok {
		n := p.value(week, nth)
		text, inWeek = name, func(t time.Time) bool { return (t.Day()+6)/7 == n }
	} else if name, ok := strings.CutSuffix(text, "L"); ok {
		text, inWeek = name, func(t time.Time) bool { return t.Day()+7 > lastDay(t) }
	}
	days := p.set(weekday, text)
	return func(t time.Time) bool { return days[int(t.Weekday())+1] && inWeek(t) }
}

func date(y int, m time.Month, d int) time.Time { return time.Date(y, m, d, 0, 0, 0, 0, time.UTC) }

func lastDay(t time.Time) int { return date(t.Year(), t.Month()+1, 0).Day() }

// workingDay returns the day from Monday to Friday that is nearest to day n within the month of t.
func workingDay(t time.Time, n int) int {
	switch on := date(t.Year(), t.Month(), n).Weekday(); {
	case on == time.Saturday && n == 1:
		return 3
	case on == time.Saturday:
		return n - 1
	case on == time.Sunday && n == lastDay(t):
		return n - 2
	case on == time.Sunday:
		return n + 1
	}
	return n
}
